/** The types and limits of half messages. They travel between brokers, and into logs and backups, as JSON. */
import { KIB, limits, MIB } from "../../../base/limits.ts";
import type { TopicPartition } from "../../../core/cluster/view.ts";

export const halfLimits = {
  /** In Base64, such a record still fits into a request. */
  recordBytes: limits.batchBytes,
  /** Undecided and dead messages together. */
  perPartition: 10_000,
  bytesPerPartition: 16 * MIB,
  outcomesPerPartition: 100_000,
  /**
   * Messages and outcomes in all replicas of a broker. A broker refuses only as a leader, so a follower of many full
   * leaders can exceed this, at worst by the factor of the number of brokers.
   */
  bytesPerBroker: 256 * MIB,
  /** How long an outcome is remembered. The minimum applies from half of the two previous limits on. */
  rememberedMs: 15 * 60_000,
  rememberedMsMin: 60_000,
  /** The number of checks that one partition begins in a second. */
  checksAtOnce: 100,
  /** The longest time before a check. */
  checkMs: 7 * 86_400_000,
  /** The number of characters in each text of a message. */
  textLength: 512,
  pageSize: 500,
  previewBytes: KIB,
} as const;

export type HalfOutcome = "committed" | "discarded";

/**
 * `dead`: all checks have passed without a decision. Nobody is asked any more, but the message can still be decided.
 */
export type HalfMessageState = "undecided" | "dead";

export interface HalfMessage {
  /** `PARTITION-HASH`, with 32 hexadecimal digits. A repeated send gets the same id. */
  readonly transactionId: string;
  readonly messageId: string;
  /** The sender. Empty without a login. */
  readonly user: string;
  readonly clientId: string;
  /** Only Remoting producers have one. Only its producers are asked. */
  readonly producerGroup?: string | undefined;
  /** The sender's name for the topic. */
  readonly sentTo: string;
  readonly storedMs: number;
  readonly state: HalfMessageState;
  readonly checks: number;
  readonly checksMax: number;
  readonly checkIntervalMs: number;
  /**
   * The time of the next check. After the last one, the time at which the message becomes dead. A message carries the
   * times and the number of its checks, because its leader may have no RocketMQ listener.
   */
  readonly dueMs: number;
  /** The body of a batch with one record, in Base64. */
  readonly record: string;
}

export interface ListedHalfMessage extends Omit<HalfMessage, "record"> {
  readonly partition: number;
  readonly valueBytes: number;
  /** The first `halfLimits.previewBytes` of the value, in Base64. */
  readonly preview: string;
}

export interface HalfSelection {
  /** Default: both. */
  readonly state?: HalfMessageState | undefined;
  /** The last transaction id of the previous page. */
  readonly after?: string | undefined;
  /** 1 to `halfLimits.pageSize`. */
  readonly countMax: number;
}

export interface HalfDecision {
  readonly transactionId: string;
  readonly outcome: HalfOutcome;
  /** The user of the deciding producer. Absent for an operator, who may decide the messages of all users. */
  readonly user?: string | undefined;
}

/** The half messages of one partition. */
export interface HalfReport extends TopicPartition {
  readonly undecided: number;
  readonly dead: number;
  readonly bytes: number;
  /** The age of the oldest undecided message, or 0. */
  readonly oldestAgeMs: number;
}

/**
 * Asks producers for the outcomes of the first messages, and resolves with their number. A message without a live
 * producer counts too.
 */
export type AskProducers = (at: TopicPartition, messages: readonly HalfMessage[]) => Promise<number>;

/** Whether a producer of this user may be asked about a message, and decide it. */
export const belongsTo = (message: Pick<HalfMessage, "user">, user: string): boolean =>
  message.user === "" || message.user === user;

/** Returns undefined for a text that is no transaction id. */
export const partitionOfTransaction = (transactionId: string): number | undefined =>
  /^(0|[1-9]\d{0,5})-[0-9a-f]{32}$/.test(transactionId) ? Number.parseInt(transactionId, 10) : undefined;
