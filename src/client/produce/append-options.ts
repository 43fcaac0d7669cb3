import type { OutgoingBatch } from "./outgoing-batch.ts";
import type { SendWindow } from "./send-window.ts";

/** The terms on which a record joins a batch of its partition. */
export interface AppendOptions {
  /**
   * The time at which the program sent the record, in monotonic milliseconds. The delivery timeout of a batch counts
   * from the `sentMs` of its first record.
   */
  readonly sentMs: number;
  /** An upper bound for the encoded size of the record, in bytes. */
  readonly bytesAtMost: number;
  readonly batchBytesMax: number;
  /** The size at which the batch is full. Default: the client's `batchBytes`. */
  readonly batchBytes?: number;
  /** The time in milliseconds that a new batch waits for more records when no other batch is in flight. */
  readonly lingerMs: number;
  /** The window of the topic. The batches of transactions have none. */
  readonly window?: SendWindow | undefined;
  /** Whether a key or the program has chosen the partition. */
  readonly isPinned?: boolean;
  /** The divisor of the key's hash, if a key or a job id has chosen the partition. */
  readonly routedBy?: number | undefined;
  /** The batch that the record comes from, if it is placed again. */
  readonly earlier?: OutgoingBatch | undefined;
}
