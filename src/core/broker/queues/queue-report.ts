import { queueLimits } from "../../../base/limits.ts";
import { summaryOf } from "../partition/parked-summary.ts";
import type { Dispatcher } from "./dispatch/dispatcher.ts";
import type { QueuePartition } from "./leader/queue-partition.ts";
import type { LocalQueue } from "./local-queue.ts";
import { concurrencyOfReports, concurrencyOfTakers } from "./prefetched-jobs.ts";
import type { QueueReport, Totals } from "./queues-port.ts";
import { noTotals } from "./state/group-state.ts";

/** A report names at most this many workers, those with the most jobs first. */
const WORKERS_MAX = 100;
const WAITS_MAX = 100;

/**
 * Describes a group in the partitions that this broker leads. A partition whose log cannot be read at the moment is
 * left out.
 */
export async function reportOf(queue: LocalQueue): Promise<QueueReport> {
  const group = queue.info.id;
  const parts: QueueReport[] = [];
  for (const dispatcher of [...queue.dispatchers.values()]) {
    const report = await reportOfDispatcher(dispatcher).catch(() => undefined);
    if (report !== undefined && dispatcher.partition.isLed) parts.push(report);
  }
  for (const [partition, row] of queue.parked) {
    const summary = queue.dispatchers.has(partition) ? undefined : summaryOf(row);
    const report = summary?.queues.find((each) => each.group === group);
    if (summary === undefined || report === undefined) continue;
    const sinceMs = Math.max(0, Math.round(queue.wallMs - summary.atMs));
    parts.push({ ...report, oldestWaitingMs: report.waiting === 0 ? 0 : report.oldestWaitingMs + sinceMs });
  }
  const { takers } = queue;
  const holderIds = parts.flatMap((part) => part.workers.map(({ id }) => id));
  const concurrency = concurrencyOfTakers(takers, holderIds);
  const workers = takers.map(({ workerId, description }) => ({ id: workerId, description, running: 0 }));
  if (queue.hasWaiters) workers.push({ id: "take", description: "calls that wait in Take", running: 0 });
  if (workers.length > 0) parts.push({ ...sumReports(group, []), workers });
  // A broker may lead thousands of idle queues, each with one partition and nothing to add up.
  const [only] = parts;
  if (parts.length === 1 && only?.workers.length === 0) return only;
  return { ...sumReports(group, parts), ...(concurrency && { concurrency }) };
}

export function sumReports(group: number, reports: readonly QueueReport[]): QueueReport {
  const sum = (of: (report: QueueReport) => number | undefined): number =>
    reports.reduce((total, report) => total + (of(report) ?? 0), 0);
  const workers = new Map<string, QueueReport["workers"][number]>();
  for (const { id, description, running } of reports.flatMap((report) => report.workers)) {
    const known = workers.get(id);
    workers.set(id, {
      id,
      description: description || (known?.description ?? ""),
      running: running + (known?.running ?? 0),
    });
  }
  const waits = reports.flatMap((report) => report.waits ?? []).sort((a, b) => a.partition - b.partition);
  const concurrency = concurrencyOfReports(reports);
  const totals = noTotals();
  for (const name of Object.keys(totals) as (keyof Totals)[]) totals[name] = sum((report) => report.totals[name]);
  return {
    group,
    waiting: sum((report) => report.waiting),
    delayed: sum((report) => report.delayed),
    blocked: sum((report) => report.blocked),
    running: sum((report) => report.running),
    ...(concurrency && { concurrency }),
    retrying: sum((report) => report.retrying),
    dead: sum((report) => report.dead),
    heldKeys: sum((report) => report.heldKeys),
    unwrittenDeadLetters: sum((report) => report.unwrittenDeadLetters),
    fullPartitions: sum((report) => report.fullPartitions),
    unfiltered: sum((report) => report.unfiltered),
    partitions: reports.flatMap(({ partitions }) => partitions),
    waitingByPriority: Array.from({ length: queueLimits.priority + 1 }, (_, priority) =>
      sum((report) => report.waitingByPriority[priority] ?? 0),
    ),
    oldestWaitingMs: reports.reduce((oldest, report) => Math.max(oldest, report.oldestWaitingMs), 0),
    ...(waits.length > 0 && { waits: waits.slice(0, WAITS_MAX) }),
    totals,
    workers: [...workers.values()].sort((a, b) => b.running - a.running).slice(0, WORKERS_MAX),
  };
}

/** Returns the report of each group in one partition. @throws the error of a read */
export const reportsOfPartition = ({ dispatchers }: QueuePartition): Promise<QueueReport[]> =>
  Promise.all([...dispatchers.values()].map(reportOfDispatcher));

async function reportOfDispatcher(dispatcher: Dispatcher): Promise<QueueReport> {
  const counts = await dispatcher.counter.count();
  const workers = [...dispatcher.state.leases.values()].map(({ worker, size }) => ({
    id: worker,
    description: "",
    running: size,
  }));
  const wait = dispatcher.order?.wait ?? dispatcher.consumers?.wait;
  return {
    group: dispatcher.group.info.id,
    partitions: [dispatcher.partition.partition],
    fullPartitions: Number(dispatcher.isFull),
    ...(wait && { waits: [wait] }),
    workers,
    ...counts,
  };
}
