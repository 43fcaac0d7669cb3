import { QuireError } from "../../../base/errors.ts";
import { logIndex, offset, term } from "../../../base/ids.ts";
import { limits } from "../../../base/limits.ts";
import { RESTORE_ORIGIN_PREFIX } from "../../../base/records/copied-batch.ts";
import { EntryKind } from "../../../base/records/entry-kind.ts";
import { FRAME_HEADER_BYTES_MAX } from "../../../base/records/frame-codec.ts";
import type { Lane } from "../../../base/scheduler/scheduler.ts";
import { mayHaveLargeRecords } from "../../../base/topics/size-limits.ts";
import type { ClusterView } from "../../cluster/view.ts";
import type { Proposal, Replica } from "../../replica/replica-ports.ts";
import { confirm } from "../partition/confirm-read.ts";
import { findState } from "../partition/partition-state.ts";
import type { LocalQueues } from "../queues/local-queues.ts";
import { QueueState } from "../queues/state/queue-state.ts";
import { encodeSteps } from "../queues/state/queue-steps.ts";
import { earliestOffset, readableOffset } from "../readable-range.ts";
import { trim } from "../retention/trim.ts";
import { TierState } from "../tiers/state/tier-state.ts";
import { checkRoom } from "../write/check-room.ts";
import type { ProduceOptions } from "../write/produce-options.ts";
import { copiedPartition } from "./copied-partition.ts";
import type { CopyWrite, CopyWriteResult } from "./copies-port.ts";
import { copyEntries } from "./copy-entries.ts";
import { proposeInRow } from "./propose-in-row.ts";
import { queuePositionEntries } from "./queue-positions.ts";
import { adoptionOf, CopyState, encodeOrigins, MILESTONE_MARK } from "./state/copy-state.ts";

export interface WriteCopyOptions extends ProduceOptions {
  readonly view: ClusterView;
  readonly lane: Lane;
  readonly queues: ProduceOptions["queues"] & Pick<LocalQueues, "view" | "beforeRetention">;
}

/**
 * Appends batches at their offsets if the log ends where the request expects it. The check and the first proposal
 * happen without a wait between them, so no other entry can take one of the offsets.
 */
export async function writeCopy(
  options: WriteCopyOptions,
  request: CopyWrite,
  timeoutMs: number,
): Promise<CopyWriteResult> {
  const { expectedEndOffset, origins, milestone = "" } = request;
  let replica = copiedPartition(options, request);
  const first = firstOrigins(replica, origins);
  if (first.length > 0) {
    await append(options, request, {
      replica,
      entries: [{ kind: EntryKind.origins, body: encodeOrigins(first) }],
      timeoutMs,
    });
    replica = copiedPartition(options, request);
  }
  checkOrigin(request, replica);
  const end = replica.log.endOffset;
  if (expectedEndOffset !== undefined && expectedEndOffset !== end) {
    // A leader that was replaced without noticing would name an old end.
    await confirm(options, request, replica);
    throw endMismatch(request, end);
  }
  const batchBytesMax = mayHaveLargeRecords(options.partitions.serving(request).topic.settings)
    ? limits.largeBatchBytes
    : options.batchBytesMax;
  const copies =
    expectedEndOffset === undefined ? [] : copyEntries(request, replica, end, { batchBytesMax, view: options.view });
  const entries = [
    ...(copies.length > 0 ? backlogEntries(request, replica) : []),
    ...copies,
    ...queuePositionEntries(replica, options.queues.view.groupsOf(request.topic), request.queuePositions),
  ];
  if (findState(replica, CopyState)?.takes(milestone) === true)
    entries.push({ kind: EntryKind.origins, body: encodeOrigins([MILESTONE_MARK, milestone]) });
  if (entries.length > 0) await append(options, request, { replica, entries, timeoutMs });
  else await confirm(options, request, replica);
  if ((findState(replica, QueueState)?.idEffects.owed.size ?? 0) > 0)
    await options.queues.led(request).replacements.untilReported(replica.highWatermark, timeoutMs);
  if (request.expireBefore > earliestOffset(replica)) await expire(options, request, timeoutMs);
  if (copies.length > 0) return { endOffset: request.endOffset, logStartOffset: earliestOffset(replica) };
  checkOrigin(request, replica);
  return { endOffset: replica.highWatermark, logStartOffset: earliestOffset(replica) };
}

/** A mirror needs no backlog of flows, because it imports every job that its source still needs. */
function backlogEntries({ batches }: CopyWrite, replica: Replica): Proposal[] {
  if (findState(replica, QueueState)?.flowEntries.backlog !== undefined) return [];
  const isRestore = findState(replica, CopyState)?.origins[0]?.startsWith(RESTORE_ORIGIN_PREFIX) === true;
  return isRestore && batches.some(({ jobs }) => jobs.length > 0)
    ? [{ kind: EntryKind.queueSteps, body: encodeSteps([{ kind: "flow-backlog" }]) }]
    : [];
}

/** Returns the texts of the entry that begins a copy, or none. Only a restore may continue attached records. */
function firstOrigins(replica: Replica, origins: readonly string[]): readonly string[] {
  const [origin = ""] = origins;
  const end = replica.highWatermark;
  if ((findState(replica, CopyState)?.origins.length ?? 0) > 0) return [];
  if (end === 0) return origins;
  return origin.startsWith(RESTORE_ORIGIN_PREFIX) && findState(replica, TierState)?.attached?.endOffset === end
    ? adoptionOf(origin, end)
    : [];
}

/**
 * Treats the records before `expireBefore` like an expired segment. Its size is 0, so that the needed records are
 * carried however many they are.
 */
async function expire(options: WriteCopyOptions, request: CopyWrite, timeoutMs: number): Promise<void> {
  const { partitions, deadlines, queues } = options;
  const replica = copiedPartition(options, request);
  const endOffset = offset(Math.min(request.expireBefore, readableOffset(replica)));
  const before = await queues.beforeRetention(replica, [
    { last: { index: logIndex(0), term: term(0) }, endOffset, bytes: 0, endedMs: 0 },
  ]);
  await trim({ partitions, deadlines, timeoutMs }, request, before);
}

/** @throws QuireError NOT_A_COPY */
function checkOrigin({ topic, partition, origins: [wanted] }: CopyWrite, replica: Replica): void {
  if (wanted === undefined) return;
  const { origins: [origin = ""] = [], copiedEnd = 0 } = findState(replica, CopyState) ?? {};
  const endOffset = replica.highWatermark;
  if (origin === wanted && copiedEnd === endOffset) return;
  const problem =
    origin === wanted
      ? `was a copy up to offset ${copiedEnd}, where a producer has written to it`
      : origin === ""
        ? `has records of its own, up to offset ${endOffset}`
        : `is a copy of the topic with the id ${origin}, not ${wanted}`;
  throw new QuireError("NOT_A_COPY", `${topic}/${partition} ${problem}; copy into another topic, or delete this one`, {
    details: { topic, partition, origin, copiedEndOffset: copiedEnd, endOffset },
  });
}

const endMismatch = ({ topic, partition, expectedEndOffset }: CopyWrite, endOffset: number): QuireError =>
  new QuireError(
    "END_OFFSET_MISMATCH",
    `${topic}/${partition} ends at offset ${endOffset}, not at ${expectedEndOffset}; nothing was written; ` +
      "continue from its end",
    {
      details: { topic, partition, endOffset },
    },
  );

interface Append {
  readonly replica: Replica;
  readonly entries: readonly Proposal[];
  readonly timeoutMs: number;
}

/** Proposes entries in a row, and resolves when all are applied. */
function append(options: WriteCopyOptions, at: CopyWrite, { replica, entries, timeoutMs }: Append): Promise<void> {
  const { topic, partition } = at;
  const bytes = entries.reduce(
    (sum, { body, recordIndex }) => sum + FRAME_HEADER_BYTES_MAX + body.length + (recordIndex?.bytes.length ?? 0),
    0,
  );
  checkRoom(options, at, bytes, replica);
  options.inflight.take(bytes);
  const unknown = (why: string): QuireError =>
    new QuireError(
      "WRITE_OUTCOME_UNKNOWN",
      `the copy to ${topic}/${partition} ${why}; a part of it may be written, and sending it again does no harm`,
      {
        details: { topic, partition, timeoutMs },
      },
    );
  return options.deadlines.within<void>(
    timeoutMs,
    () => unknown(`was not confirmed within ${Math.round(timeoutMs)} ms`),
    (resolve, reject) =>
      proposeInRow(options, replica, entries, (failure, isPartial) => {
        options.inflight.give(bytes);
        if (failure === undefined) resolve();
        else
          reject(isPartial ? unknown(`was interrupted (${failure.message})`) : options.partitions.explain(at, failure));
      }),
  );
}
