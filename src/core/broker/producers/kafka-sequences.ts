/** Kafka's sequences begin anywhere, and continue at 0 after 2^31 - 1. */
import type { RecordBatchHeader } from "../../../base/records/record-batch.ts";

const SEQUENCES = 2 ** 31;

export const kafkaSequenceAfter = ({
  baseSequence,
  recordCount,
}: Pick<RecordBatchHeader, "baseSequence" | "recordCount">): number => (baseSequence + recordCount) % SEQUENCES;

/**
 * Whether `a` is `b` or comes before it. Like serial numbers (RFC 1982), sequences are compared by the shorter way
 * around.
 */
export const isAtOrBefore = (a: number, b: number): boolean => (b - a + SEQUENCES) % SEQUENCES < SEQUENCES / 2;
