import { readableOffset } from "../readable-range.ts";
import type { Dispatcher } from "./dispatch/dispatcher.ts";
import { blockedOffsets } from "./flows/flow-lookup.ts";
import type { JobBatch } from "./leader/job-batch.ts";
import type { JobState, ListedJob } from "./queues-port.ts";
import { readPage } from "./state/marks.ts";
import { isOnlyRescheduled } from "./state/tried-jobs.ts";

/** The number of bytes of a key or value that a list shows. */
export const PREVIEW_BYTES = 256;
const PAGES_PER_SLICE = 100;

/**
 * Returns the first jobs of one state in a partition, from an offset on. A list shorter than `countMax` tells the
 * caller that the partition has no more.
 */
export async function listJobs(
  dispatcher: Dispatcher,
  state: JobState | "blocked",
  from: number,
  countMax: number,
): Promise<ListedJob[]> {
  const jobs: ListedJob[] = [];
  for (let next = from; ;) {
    const offsets = await offsetsOf(dispatcher, state, next, countMax);
    for (const offset of offsets) {
      // A group that has begun after compaction counts the removed records as waiting.
      const batch = await dispatcher.partition.batches.load(offset);
      if (batch !== undefined) jobs.push(describeJob(dispatcher, state, batch, offset));
      if (jobs.length === countMax) return jobs;
      next = offset + 1;
    }
    if (offsets.length < countMax) return jobs;
  }
}

async function offsetsOf(
  dispatcher: Dispatcher,
  listed: JobState | "blocked",
  from: number,
  countMax: number,
): Promise<number[]> {
  const { state, partition } = dispatcher;
  const nowMs = partition.services.nowMs();
  if (listed === "running") return state.leased.list(from, countMax);
  const { flows } = partition.state;
  if (listed === "blocked") return blockedOffsets(flows, state, { from, to: dispatcher.filter.end }).slice(0, countMax);
  const offsets = listed === "dead" ? state.dead.offsets.list(from, countMax) : [];
  for (const [offset, job] of state.tried.all) {
    const { deadReason, dueMs } = job;
    const isDelayed = flows?.blocked.has(offset) === true || (dueMs > nowMs && isOnlyRescheduled(job));
    const found = deadReason !== undefined ? "dead" : isDelayed ? "delayed" : dueMs > nowMs ? "retrying" : "waiting";
    if (found === listed && offset >= from && !state.leased.has(offset)) offsets.push(offset);
  }
  if (listed === "waiting" || listed === "delayed")
    offsets.push(...(await markedOffsets(dispatcher, listed === "delayed", from, countMax)));
  if (listed === "waiting") offsets.push(...plainOffsets(dispatcher, from, countMax));
  const end = readableOffset(partition.replica);
  return offsets
    .filter((offset) => offset < end)
    .sort((a, b) => a - b)
    .slice(0, countMax);
}

async function markedOffsets(
  { state, partition, filter }: Dispatcher,
  wantsDelayed: boolean,
  from: number,
  countMax: number,
): Promise<number[]> {
  const { services } = partition;
  const { marks } = partition.state;
  const nowMs = services.nowMs();
  const offsets: number[] = [];
  for (const [at, page] of marks.pages.slice(marks.pageAt(from)).entries()) {
    if (offsets.length >= countMax) break;
    if (at % PAGES_PER_SLICE === PAGES_PER_SLICE - 1)
      await new Promise<void>((resolve) => services.clock.soon(resolve));
    readPage(page, from, page.to, ({ offset, isDelayed, timeMs }) => {
      if ((isDelayed && timeMs > nowMs) === wantsDelayed && state.isUntouched(offset) && filter.hasPassed(offset))
        offsets.push(offset);
    });
  }
  return offsets;
}

function plainOffsets({ state, partition, filter }: Dispatcher, from: number, countMax: number): number[] {
  const offsets: number[] = [];
  const { end } = filter;
  for (let offset = from; offset < end && offsets.length < countMax;) {
    const next = partition.state.marks.offsets.nextGap(state.leased.nextGap(state.nextUnfinished(offset)));
    if (next === offset && state.isUntouched(offset) && !filter.isSkipping(offset)) offsets.push(offset);
    offset = next === offset ? next + 1 : next;
  }
  return offsets;
}

/** `batch` is undefined if the log lacks the record. */
export function describeJob(
  { state, partition, group, leases }: Dispatcher,
  listed: JobState | "blocked" | "finished",
  batch: JobBatch | undefined,
  offset: number,
): ListedJob {
  const at = batch?.positionOf(offset) ?? 0;
  const job = batch?.job(at);
  const tried = state.tried.get(offset);
  const letter = state.dead.get(offset);
  const lease = state.leaseOf(offset);
  const record =
    batch !== undefined && batch.problem(at) === undefined
      ? partition.services.records.decode(batch.slice(at, at))
      : undefined;
  const dueMs =
    partition.state.flows?.blocked.has(offset) === true ? 0 : tried?.dueMs || job?.dueMs || batch?.acceptedMs(at) || 0;
  return {
    partition: partition.partition,
    offset,
    jobId: job?.jobId ?? "",
    priority: job?.priority ?? 0,
    attempts: (letter?.attempts ?? tried?.attempts ?? 0) + Number(lease !== undefined),
    timeMs: listed === "dead" ? (letter?.timeMs ?? 0) : (lease?.sinceMs ?? dueMs),
    error: letter?.error ?? tried?.error ?? "",
    deadReason: letter?.reason ?? tried?.deadReason,
    holdsKey: (letter?.heldKey ?? 0) !== 0,
    worker: lease === undefined ? "" : group.takerOf(lease.worker)?.description || lease.worker,
    progress: leases.progress.get(offset),
    key: record?.key?.toString("base64", 0, PREVIEW_BYTES),
    value: record?.value?.toString("base64", 0, PREVIEW_BYTES),
    valueBytes: record?.value?.length ?? 0,
  };
}
