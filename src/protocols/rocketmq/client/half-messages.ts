import type { CallLimits, Calls } from "../../../client/connection/calls.ts";
import type { ClientOptions } from "../../../client/options/connect-options.ts";
import { checkNames } from "../../../client/options/option-checks.ts";
import { transactionService } from "../../../wire/services.ts";

/** A transactional message of a RocketMQ producer that is neither committed nor rolled back. No reader sees it. */
export interface HalfMessage {
  readonly transactionId: string;
  /** The id that the producer has given to the message. */
  readonly messageId: string;
  /** `dead`: all checks have passed without a decision, and producers are no longer asked. */
  readonly state: "undecided" | "dead";
  /** The sender. Empty without a login. */
  readonly user: string;
  readonly clientId: string;
  /** In milliseconds since 1970. */
  readonly storedMs: number;
  /** How often the cluster has tried to ask a producer for the outcome. */
  readonly checks: number;
  readonly checksMax: number;
  readonly valueBytes: number;
  /** The first KiB of the value. */
  readonly preview: Uint8Array;
}

export interface HalfMessageCounts {
  /**
   * Up to 1,000 topics with half messages, those with the most dead ones first. `oldestAgeMs` is the age of the oldest
   * undecided message, or 0.
   */
  readonly topics: readonly {
    readonly topic: string;
    readonly undecided: number;
    readonly dead: number;
    readonly bytes: number;
    readonly oldestAgeMs: number;
  }[];
  /** The node ids of the brokers that did not answer. The partitions that they lead are missing. */
  readonly unreportedBrokers: readonly number[];
}

export interface ListHalfMessagesOptions extends CallLimits {
  /** Default: both states. */
  readonly state?: HalfMessage["state"] | undefined;
  /** 1 to 500. Default: 100. */
  readonly pageSize?: number | undefined;
  /** The `nextPageToken` of the previous page. */
  readonly pageToken?: string | undefined;
}

export interface HalfMessagePage {
  readonly messages: readonly HalfMessage[];
  /** Undefined on the last page. */
  readonly nextPageToken: string | undefined;
}

/** Lists and decides the half messages of RocketMQ producers. `Quire.halfMessages` returns this object. */
export class HalfMessages {
  readonly #calls: Calls;
  readonly #adminTimeoutMs: number;

  /** @internal */
  constructor(calls: Calls, { adminTimeoutMs }: ClientOptions) {
    this.#calls = calls;
    this.#adminTimeoutMs = adminTimeoutMs;
  }

  /** Counts the half messages of the topics that the user may see. The numbers are about a second old. */
  async count(limits: CallLimits = {}): Promise<HalfMessageCounts> {
    const { topics, unreportedBrokers } = await this.#calls.call(transactionService.CountHalfMessages, {}, limits);
    return { topics, unreportedBrokers };
  }

  /**
   * Returns a page, ordered by partition and transaction id.
   *
   * @throws QuireError TOPIC_NOT_FOUND, INVALID_FIELD, INVALID_PAGE_TOKEN
   */
  async list(topic: string, options: ListHalfMessagesOptions = {}): Promise<HalfMessagePage> {
    checkNames("list", options, ["state", "pageSize", "pageToken", "timeoutMs", "signal"]);
    const { state, pageSize, pageToken, ...limits } = options;
    const { messages, nextPageToken } = await this.#calls.call(
      transactionService.ListHalfMessages,
      { topic, state, pageSize, pageToken },
      limits,
    );
    return { messages: messages as readonly HalfMessage[], nextPageToken: nextPageToken || undefined };
  }

  /**
   * Appends the message to its topic, once.
   *
   * @throws QuireError HALF_MESSAGE_NOT_FOUND; HALF_MESSAGE_DECIDED if it was discarded
   */
  commit(topic: string, transactionId: string, limits: CallLimits = {}): Promise<void> {
    return this.#decide({ topic, transactionId, outcome: "committed" }, limits);
  }

  /**
   * Rolls the message back, so that it is never delivered.
   *
   * @throws QuireError HALF_MESSAGE_NOT_FOUND; HALF_MESSAGE_DECIDED if it was committed
   */
  discard(topic: string, transactionId: string, limits: CallLimits = {}): Promise<void> {
    return this.#decide({ topic, transactionId, outcome: "discarded" }, limits);
  }

  async #decide(request: Record<"topic" | "transactionId" | "outcome", string>, limits: CallLimits): Promise<void> {
    await this.#calls.call(transactionService.DecideHalfMessage, request, {
      timeoutMs: this.#adminTimeoutMs,
      ...limits,
    });
  }
}
