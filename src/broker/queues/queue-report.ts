import { queueLimits } from "../../base/limits.js";
import type { LocalQueue } from "./local-queue.js";
import { JOB_STATES, type QueueReport, type Totals } from "./queues-port.js";
import { noTotals } from "./state/group-state.js";

/** A report names at most this many workers, those with the most jobs first. */
const WORKERS_MAX = 100;
const SUMMED = [...JOB_STATES, "heldKeys", "unwrittenDeadLetters", "fullPartitions", "unfiltered"] as const;

/** Describes a group in the partitions that this broker leads. A partition whose log cannot be read at the moment is left out. */
export async function reportOf(queue: LocalQueue): Promise<QueueReport> {
  const group = queue.info.id;
  const parts: QueueReport[] = [];
  for (const dispatcher of [...queue.dispatchers.values()]) {
    const counts = await dispatcher.counter.count().catch(() => undefined);
    if (counts === undefined || !dispatcher.partition.isLed) continue;
    const workers = [...dispatcher.state.leases.values()].map(({ worker, size }) => ({ id: worker, description: "", running: size }));
    parts.push({ ...counts, group, partitions: [dispatcher.partition.partition], fullPartitions: Number(dispatcher.isFull), workers });
  }
  const workers = queue.takers.map(({ workerId, description }) => ({ id: workerId, description, running: 0 }));
  if (queue.hasWaiters) workers.push({ id: "take", description: "calls that wait in Take", running: 0 });
  return sumReports(group, [...parts, { ...sumReports(group, []), workers }]);
}

export function sumReports(group: number, reports: readonly QueueReport[]): QueueReport {
  // The report of an earlier release lacks the numbers of filters.
  const sum = (of: (report: QueueReport) => number | undefined): number => reports.reduce((total, report) => total + (of(report) ?? 0), 0);
  const workers = new Map<string, QueueReport["workers"][number]>();
  for (const { id, description, running } of reports.flatMap((report) => report.workers)) {
    const known = workers.get(id);
    workers.set(id, { id, description: description || (known?.description ?? ""), running: running + (known?.running ?? 0) });
  }
  const totals = noTotals();
  for (const name of Object.keys(totals) as (keyof Totals)[]) totals[name] = sum((report) => report.totals[name]);
  return {
    ...(Object.fromEntries(SUMMED.map((name) => [name, sum((report) => report[name])])) as Record<(typeof SUMMED)[number], number>),
    group,
    partitions: reports.flatMap(({ partitions }) => partitions),
    waitingByPriority: Array.from({ length: queueLimits.priority + 1 }, (_, priority) => sum((report) => report.waitingByPriority[priority] ?? 0)),
    oldestWaitingMs: reports.reduce((oldest, report) => Math.max(oldest, report.oldestWaitingMs), 0),
    totals,
    workers: [...workers.values()].sort((a, b) => b.running - a.running).slice(0, WORKERS_MAX),
  };
}
