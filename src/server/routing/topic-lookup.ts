import type { CallContext } from "../../base/call-context.ts";
import { QuireError, type Reason, toQuireError } from "../../base/errors.ts";
import type { NodeId } from "../../base/ids.ts";
import { NoAnswerError } from "../../base/no-answer-error.ts";
import type { Clock } from "../../base/ports.ts";
import { metadataBehind } from "../../base/refusals.ts";
import type { ClusterView } from "../../core/cluster/view.ts";
import { awaitView } from "./await-view.ts";
import { type ConnectBroker, otherBroker } from "./remote-broker.ts";

export interface TopicLookupOptions {
  readonly view: ClusterView;
  readonly clock: Clock;
  readonly connect: ConnectBroker;
}

/**
 * The maximum time for the answer of the controller. The same limit then applies to the time until this broker has
 * applied the missing changes.
 */
const CATCH_UP_MS_MAX = 1_000;

/** The reasons of refusals that may be wrong, because this broker's cluster view can lack new topics and partitions. */
const MISSING: ReadonlySet<Reason> = new Set(["TOPIC_NOT_FOUND", "PARTITION_NOT_FOUND"]);
export const isMissing = (outcome: unknown): boolean => outcome instanceof QuireError && MISSING.has(outcome.reason);

/**
 * `not-asked`: the request was forwarded, or this broker is the controller or knows none. An error: the reason why the
 * controller did not answer.
 */
type Lookup = "not-asked" | "answered" | QuireError;

/** Asks the controller for new topics and partitions before a request for them is refused. */
export class TopicLookup {
  readonly #options: TopicLookupOptions;
  /** The lookups of each call, by topic names. During a call, the controller answers only once for the same topics. */
  readonly #lookups = new WeakMap<CallContext, Map<string, Promise<Lookup>>>();

  constructor(options: TopicLookupOptions) {
    this.#options = options;
  }

  /**
   * Runs `ask`. If `ask` fails because a topic or a partition is missing, calls `checkMissing`. Runs `ask` once more if
   * that resolves with true.
   *
   * @throws QuireError the errors of `ask` and `checkMissing`
   */
  async withNewest<T>(topics: readonly string[], context: CallContext, ask: () => T | Promise<T>): Promise<T> {
    try {
      return await ask();
    } catch (thrown) {
      if (!isMissing(thrown) || !(await this.checkMissing(topics, context))) throw thrown;
      return await ask();
    }
  }

  /**
   * Waits until this broker's cluster view shows `topics` and all their partitions, as the controller knows them.
   * Resolves with true if the controller was asked. The caller must then read the view again, because a change may also
   * have arrived before the answer.
   *
   * @throws QuireError NOT_READY if a topic or partition is still missing after the time limit, or if the view lacks a
   *   topic and the controller does not answer
   */
  async catchUp(topics: readonly string[], context: CallContext): Promise<boolean> {
    const { view } = this.#options;
    const lookup = await this.#lookUpOnce(topics, context);
    if (lookup instanceof QuireError && topics.some((name) => view.topic(name) === undefined))
      throw unconfirmed(view.self, lookup);
    return lookup !== "not-asked";
  }

  /**
   * Like `catchUp`, after a topic or a partition was found missing. Always needs the controller's answer, because a
   * known topic may have new partitions.
   */
  async checkMissing(topics: readonly string[], context: CallContext): Promise<boolean> {
    const lookup = await this.#lookUpOnce(topics, context);
    if (lookup instanceof QuireError) throw unconfirmed(this.#options.view.self, lookup);
    return lookup === "answered";
  }

  async #lookUpOnce(topics: readonly string[], context: CallContext): Promise<Lookup> {
    const lookups = this.#lookups.getOrInsertComputed(context, () => new Map<string, Promise<Lookup>>());
    const key = topics.join(" ");
    const lookup = lookups.getOrInsertComputed(key, () => this.#lookUp(topics, context));
    const outcome = await lookup;
    // The forwarder repeats a request after NOT_READY. With a kept failure, every attempt would fail, even after the
    // controller is back.
    if (outcome instanceof QuireError && lookups.get(key) === lookup) lookups.delete(key);
    return outcome;
  }

  async #lookUp(topics: readonly string[], context: CallContext): Promise<Lookup> {
    const { view, connect } = this.#options;
    const controller = otherBroker(view, view.controller);
    if (context.forwarded || controller === undefined) return "not-asked";
    const soon: CallContext = { ...context, remainingMs: () => Math.min(CATCH_UP_MS_MAX, context.remainingMs() * 0.5) };
    const newest = await connect(controller, soon).topics(topics).catch(toQuireError);
    // A final refusal, for example of an invalid name, would come again with every retry.
    if (newest instanceof QuireError)
      return newest instanceof NoAnswerError || newest.retry !== "never" ? newest : "answered";
    const lacking = (): string | undefined =>
      newest.find(({ name, topicId, partitions }) => {
        const known = view.topic(name);
        // Another id means that the topic was deleted and created again, so the leaders in this broker's cluster view
        // are those of the deleted topic.
        return known?.topicId !== topicId || known.partitions < partitions;
      })?.name;
    if (lacking() !== undefined)
      await awaitView(this.#options, soon.remainingMs(), context.signal, () => lacking() === undefined);
    const topic = lacking();
    if (topic !== undefined) throw metadataBehind(view.self, topic);
    return "answered";
  }
}

/** Clients give up on a missing topic, and reject the records that wait for it. They retry after this error. */
const unconfirmed = (self: NodeId, cause: QuireError): QuireError =>
  new QuireError(
    "NOT_READY",
    `broker ${self} lacks a requested topic or partition, ` +
      `and the controller did not say whether it exists (${cause.message}); ` +
      "try again in a moment, or ask another broker",
    { cause, retryAfterMs: 100 },
  );
