import { logIndex } from "../../../../base/ids.ts";
import { MIB } from "../../../../base/limits.ts";
import type { Frame } from "../../../../base/records/frame.ts";
import { transactionName } from "../../../../base/transaction-id.ts";
import { EntryKind, type Replica } from "../../../replica/replica-ports.ts";
import { decodeSteps } from "../../formats/steps-codec.ts";
import { findState } from "../../partition/partition-state.ts";
import { abortedOffsets, compactedOffset } from "../../readable-range.ts";
import type { ParticipantStep } from "../../transactions/participant/participant-steps.ts";
import { TierState } from "../state/tier-state.ts";

/**
 * Returns the log indexes of the aborted batches among consecutive frames of the local log. The answer never changes,
 * or an object could not be repaired. The state forgets aborts after trims, compaction and uploads, so the markers
 * decide for such batches.
 */
export async function abortedAmong(replica: Replica, frames: readonly Frame[]): Promise<Set<number>> {
  const knownFrom = Math.max(
    replica.logStartOffset,
    compactedOffset(replica),
    findState(replica, TierState)?.forgottenAborts?.offset ?? 0,
  );
  const known = abortedOffsets(replica);
  const batches = frames.filter(({ isTransactional }) => isTransactional);
  const aborted = batches.filter(({ baseOffset }) => known.has(baseOffset)).map(({ index }) => index);
  const lastForgotten = batches.findLast(({ baseOffset }) => baseOffset < knownFrom);
  return new Set(
    lastForgotten === undefined
      ? aborted
      : [...aborted, ...(await abortedByMarkers(replica, frames, lastForgotten.index))],
  );
}

/**
 * Reads on until the batches through `last` have their markers. A decided transaction without a marker is committed.
 */
async function abortedByMarkers(replica: Replica, first: readonly Frame[], last: number): Promise<number[]> {
  const open = new Map<string, number[]>();
  const aborted = [] as number[][];
  const follow = ({ index, kind, isTransactional, batch, body }: Frame): void => {
    if (isTransactional && index <= last) {
      const name = transactionName({ producerId: batch.producerId, epoch: batch.producerEpoch });
      if (!open.has(name)) open.set(name, []);
      open.get(name)?.push(index);
    }
    for (const step of kind === EntryKind.transaction ? decodeSteps<ParticipantStep>(body) : []) {
      if (step.kind !== "marker") continue;
      if (!step.commit) aborted.push(open.get(transactionName(step)) ?? []);
      open.delete(transactionName(step));
    }
  };
  const end = replica.appliedIndex;
  for (let frames = first; ;) {
    for (const frame of frames) follow(frame);
    const { index } = frames.at(-1) as Frame;
    if (open.size === 0 || index >= end) return aborted.flat();
    frames = await replica.log.read(logIndex(index + 1), end, MIB);
  }
}
