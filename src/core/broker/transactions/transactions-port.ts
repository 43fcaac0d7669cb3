/**
 * The requests about transactions, each for the leader of one partition. They are plain data, and travel between
 * brokers as JSON. All can be repeated.
 */

import type { QuireError } from "../../../base/errors.ts";
import type { Term } from "../../../base/ids.ts";
import type { EncodedResults } from "../../../base/queues/job-results.ts";
import type { TransactionId } from "../../../base/transaction-id.ts";
import type { TopicPartition } from "../../cluster/view.ts";
import type { KafkaWriter } from "../kafka-transactions/id-steps.ts";

/** An instance of a named producer: the id of the name, and the first epoch of the instance. */
export interface NamedInstance {
  readonly producerId: number;
  readonly epoch: number;
}

export interface Registration {
  readonly producerId: number;
  readonly timeoutMs: number;
  readonly description: string;
  readonly named?: NamedInstance | undefined;
  /** The user who has registered the producer. Absent if the caller had not logged in. */
  readonly owner?: string | undefined;
}

export interface Ending extends TransactionId {
  readonly commit: boolean;
  readonly participants: readonly number[];
  /** If present, the request is refused if the producer has another owner. */
  readonly user?: string | undefined;
}

/**
 * The answer of a participant. `lost` are the jobs that their lease does not have. If there are any, no job is held.
 */
export interface Held {
  readonly participant: number;
  readonly lost: readonly number[];
}

export interface OffsetProgress {
  readonly group: string;
  /** Empty for a program that has not joined the group. */
  readonly memberId: string;
  readonly generation: number;
  readonly offset: number;
  readonly firstOffset?: number | undefined;
}

export interface JobsProgress {
  /** The id of the queue group. */
  readonly group: number;
  readonly lease: number;
  /** Sorted. */
  readonly offsets: readonly number[];
  /** As in `SettleStep`. */
  readonly results?: EncodedResults;
  readonly error?: string;
}

/** The open transaction of a Kafka producer. */
export interface AdmittedTransaction {
  readonly epoch: number;
  /** The epoch of the first transaction of the producer's instance. */
  readonly firstEpoch: number;
}

/**
 * A participant is a partition that takes part in a transaction. Its number is the id of its replica set, which a new
 * topic of the same name does not have.
 */
interface Requests {
  /** For the coordinator. */
  register(request: Registration): Term;
  fence(request: NamedInstance): null;
  end(request: Ending): { readonly committed: boolean; readonly term: Term };
  /** The question of a participant in which the transaction has been open for `openMs`. */
  outcome(
    request: TransactionId & { readonly participant: number; readonly openMs: number },
  ): "open" | "commit" | "abort";
  describe(request: { readonly producerId: number }): Pick<Registration, "description" | "timeoutMs"> | null;
  /** Both return a text that changes with the term and with every commit. */
  pause(request: { readonly pauseMs: number }): string;
  resume(request: object): string;
  /** The question of a participant before the first write of a Kafka producer's transaction. */
  admit(request: KafkaWriter & { readonly participant: number }): AdmittedTransaction;

  /** For a participant. */
  "hold-offset"(request: TransactionId & OffsetProgress): Held;
  "hold-jobs"(request: TransactionId & JobsProgress): Held;
  /** `isAwaited` says that the next transaction of the producer waits for the marker. */
  marker(
    request: TransactionId & {
      readonly participant: number;
      readonly commit: boolean;
      readonly isAwaited?: boolean | undefined;
    },
  ): null;
}

export type RequestKind = keyof Requests;
export type TransactionRequest<Kind extends RequestKind = RequestKind> = {
  [Each in Kind]: Parameters<Requests[Each]>[0] & TopicPartition & { readonly kind: Each };
}[Kind];
export type TransactionAnswer<Kind extends RequestKind> = ReturnType<Requests[Kind]>;

/**
 * Sends each request once to the leader of its partition, all at the same time. Resolves with one outcome for each, and
 * never rejects.
 */
export type AskLeaders = <Kind extends RequestKind>(
  requests: readonly (TransactionRequest<Kind> & { readonly kind: Kind })[],
) => Promise<TransactionAnswer<Kind> | QuireError>[];

/** The transactions that are open in the partitions that one broker leads. */
export interface TransactionReport {
  /** The oldest ones. */
  readonly open: readonly ReportedTransaction[];
  readonly total: number;
  readonly recentlyEnded: number;
  readonly holdMsP50: number;
  readonly holdMsP99: number;
}

export interface ReportedTransaction extends TransactionId {
  readonly openMs: number;
  readonly records: number;
  readonly partitionCount: number;
  /** The first ones. */
  readonly partitions: readonly TopicPartition[];
}
