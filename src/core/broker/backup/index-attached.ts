/**
 * An attached partition begins without the state that its batches had built: delays, priorities, job ids and flows. A
 * restore builds it again.
 */
import { QuireError } from "../../../base/errors.ts";
import { offset as toOffset } from "../../../base/ids.ts";
import { backupLimits } from "../../../base/limits.ts";
import type { Frame } from "../../../base/records/frame.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import { recordIndexOf } from "../copies/copy-entries.ts";
import { AS_COPY, copiedBatch } from "../copies/read-copy.ts";
import { isUntouchedCopy } from "../copies/state/is-untouched-copy.ts";
import { commitsHalfMessage, decodeHalfIndex } from "../formats/half-index.ts";
import { decodeJobIndex, encodeJobIndex } from "../formats/job-index.ts";
import { findState } from "../partition/partition-state.ts";
import type { LedQueuePartition } from "../queues/leader/led-partition.ts";
import type { IndexAttachedStep } from "../queues/state/queue-steps.ts";
import { Cursor, type CursorOptions } from "../read/cursor.ts";
import { earliestOffset } from "../readable-range.ts";
import { TierState } from "../tiers/state/tier-state.ts";
import type { Indexed } from "./backup-port.ts";

const JOBS_PER_STEP = 256;

/** Whether a restore has begun on an attached partition, and no record was added yet. */
export const takesAttachedJobs = (replica: Replica): boolean =>
  isUntouchedCopy(replica) && findState(replica, TierState)?.attached?.endOffset === replica.highWatermark;

/** Handles the batches of one read. @throws QuireError PRECONDITION_FAILED, and as `Cursor.read` */
export async function indexAttached(
  options: CursorOptions,
  led: LedQueuePartition,
  offset: number,
  signal: AbortSignal,
): Promise<Indexed> {
  const { topic, partition, replica } = led;
  const end = findState(replica, TierState)?.attached?.endOffset;
  if (end === undefined)
    throw new QuireError(
      "PRECONDITION_FAILED",
      `${topic}/${partition} is not attached; run quire restore --attach --take-over first`,
    );
  const from = Math.max(offset, earliestOffset(replica));
  if (from >= end) return { nextOffset: end, committedHalfMessages: [] };
  const cursor = new Cursor(options, { topic, partition, ...AS_COPY }, toOffset(from));
  const frames = (await cursor.read(backupLimits.exportBytes, true, () => !signal.aborted)).filter(
    ({ baseOffset }) => baseOffset < end,
  );
  // Retention may have moved during the read, and a mark without its record would stop a group.
  const range = { from: Math.max(from, earliestOffset(replica)), end };
  if (takesAttachedJobs(replica))
    await Promise.all(frames.flatMap((frame) => stepsOf(led, frame, range)).map((step) => led.writer.write(step)));
  const committedHalfMessages = frames
    .filter(commitsHalfMessage)
    .flatMap(({ recordIndex }) => (recordIndex ? decodeHalfIndex(recordIndex) : []));
  return { nextOffset: Math.min(cursor.position, end), committedHalfMessages };
}

function stepsOf(
  led: LedQueuePartition,
  frame: Frame,
  { from, end }: { readonly from: number; readonly end: number },
): IndexAttachedStep[] {
  const { baseOffset, acceptedTimeMs } = frame;
  const index = recordIndexOf(led, copiedBatch(frame), led.replica, led.services.view);
  const jobs =
    index === undefined ? [] : decodeJobIndex(index.bytes).jobs.filter(({ position }) => baseOffset + position >= from);
  const steps: IndexAttachedStep[] = [];
  while (jobs.length > 0) {
    const rows = encodeJobIndex({ occurrence: undefined, jobs: jobs.splice(0, JOBS_PER_STEP) }).toString("base64");
    steps.push({ kind: "index-attached", end, baseOffset, acceptedTimeMs, rows });
  }
  return steps;
}
