import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import { transactionName } from "../../../../base/transaction-id.ts";
import type { TopicPartition } from "../../../cluster/view.ts";
import { countAbsent, readableOffset } from "../../readable-range.ts";
import type { Participant } from "./participant.ts";

/** A partition whose readers wait behind an open transaction. */
export interface HoldUp extends TopicPartition {
  readonly transaction: string;
  readonly openMs: number;
  /** The finished records of other writers behind the transaction. */
  readonly waitingRecords: number;
}

/** Shorter transactions are normal work. */
const OPEN_MS_MIN = 20_000;
const TOPICS_MAX = 1_000;

/** Returns the longest hold-up of each topic, the longest first. */
export function longestByTopic(holdUps: readonly HoldUp[]): HoldUp[] {
  const byTopic = new Map<string, HoldUp>();
  for (const holdUp of holdUps.toSorted((a, b) => b.openMs - a.openMs))
    if (!byTopic.has(holdUp.topic)) byTopic.set(holdUp.topic, holdUp);
  return [...byTopic.values()].slice(0, TOPICS_MAX);
}

/**
 * Records of open transactions do not count as waiting, because stream processors such as Flink keep theirs open from
 * one checkpoint to the next.
 */
export function holdUpOf({ at: { topic, partition }, open, replica }: Participant, nowMs: number): HoldUp | undefined {
  const all = [...open];
  const from = readableOffset(replica);
  const [first, sinceMs = nowMs] = all.find(([{ ranges }]) => ranges[0] !== undefined && ranges[0][0] <= from) ?? [];
  if (first === undefined || nowMs - sinceMs < OPEN_MS_MIN) return undefined;
  const undecided = sumOf(all, ([{ ranges }]) => sumOf(ranges, ([start, end]) => end - start));
  const waitingRecords = replica.highWatermark - from - undecided - countAbsent(replica, from, replica.highWatermark);
  return waitingRecords > 0
    ? { topic, partition, transaction: transactionName(first), openMs: Math.floor(nowMs - sinceMs), waitingRecords }
    : undefined;
}
