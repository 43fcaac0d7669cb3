/** The terms of copies that keep their offsets, which brokers and the client share. copy.proto describes the fields. */
import { MIB } from "../limits.ts";

/** The origin of a restored partition begins with this text. The first origin of a mirror is the id of a topic. */
export const RESTORE_ORIGIN_PREFIX = "restore-";

export interface CopiedBatch {
  readonly baseOffset: number;
  readonly recordCount: number;
  readonly baseTimestampMs: number;
  readonly maxTimestampMs: number;
  readonly compression: number;
  readonly uncompressedBytes: number;
  readonly priority: number;
  readonly crc32: number;
  /** The body of the batch. */
  readonly records: Buffer;
  /** The record index of the batch, which only brokers read. Empty if no record has options for queue groups. */
  readonly jobs: Buffer;
  /** Whether compaction has removed the records for consumers, and keeps them only for queue groups. */
  readonly hidden?: boolean | undefined;
}

/** All jobs of the queue group before the offset are finished. */
export interface QueuePosition {
  readonly group: string;
  readonly offset: number;
  /** The start and the end of each further range of finished jobs, in rising order. Only in writes. */
  readonly finished?: readonly number[];
  /** Waiting jobs that become dead letters. Like `retried` and `freed` only in writes. */
  readonly held?: readonly HeldDeadLetter[];
  readonly retried?: readonly number[];
  readonly freed?: readonly number[];
}

/** A dead letter that holds back the later jobs of its key. */
export interface HeldDeadLetter {
  readonly offset: number;
  readonly attempts: number;
  readonly reason: string;
  readonly error: string;
  readonly timeMs: number;
  readonly heldKey: number;
}

export const copyLimits = {
  readBytes: MIB,
  waitMs: 60_000,
  /** The leader checks all of them without a pause, which must take much less than an election timeout. */
  batchesPerWrite: 1_000,
  origins: 16,
  originLength: 64,
  /**
   * The highest end of a copy. Job ids store offsets in 48 bits, and half of that range remains for the records that
   * producers append later.
   */
  offset: 2 ** 47,
} as const;

export const batchEnd = ({ baseOffset, recordCount }: CopiedBatch): number => baseOffset + recordCount;

/** The offsets from `from` up to, but not including, `to`. */
export interface Range {
  readonly from: number;
  readonly to: number;
}
