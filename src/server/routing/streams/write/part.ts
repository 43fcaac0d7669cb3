import type { QuireError } from "../../../../base/errors.ts";
import type { ClientLane } from "../../../../base/scheduler/scheduler.ts";
import type { Slot } from "../../../../core/broker/partition/deadlines.ts";
import type { WrittenRecords } from "../../plain-record.ts";
import type { EncodedPart } from "./shared-batch.ts";
import type { ChainLink } from "./write-chain.ts";

export type Outcome = WrittenRecords | QuireError;

export interface PartTerms {
  readonly lane: ClientLane;
  readonly link: ChainLink | undefined;
  readonly timeoutMs: number;
  /** For these two, see `WriteOptions`. */
  readonly sharesRounds?: boolean | undefined;
  readonly endsIfStranded?: boolean | undefined;
  /**
   * If present, the records that exceed the length of an AMQP queue leave the part, and the others are written. Gets
   * their positions in the part as it is then.
   */
  readonly onOverflow?: ((positions: readonly number[], error: QuireError) => void) | undefined;
  /** These two are present if keys have chosen the partition. See `ProduceRequest`. */
  readonly routedBy?: number | undefined;
  /** Called instead of `done` after a fence has ended the part's stay. Must add its records to queues at once. */
  readonly placeAgain?: ((part: EncodedPart) => void) | undefined;
}

/** The records of one write in the queue of their partition. */
export interface Part extends EncodedPart, Omit<PartTerms, "timeoutMs" | "sharesRounds" | "routedBy"> {
  /** Unique in its queue. */
  readonly serial: number;
  readonly done: (outcome: Outcome) => void;
  slot: Slot | undefined;
  /** Whether the part belongs to the queue's batch. */
  isSent: boolean;
  expire(): void;
}
