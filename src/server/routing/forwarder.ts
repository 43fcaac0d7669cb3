import { InvariantError } from "../../base/assert.ts";
import type { CallContext } from "../../base/call-context.ts";
import { QuireError, type Reason, toQuireError } from "../../base/errors.ts";
import type { NodeId } from "../../base/ids.ts";
import { NoAnswerError } from "../../base/no-answer-error.ts";
import type { Clock } from "../../base/ports.ts";
import { metadataBehind, notConnected } from "../../base/refusals.ts";
import { Backoff } from "../../base/retry.ts";
import type { BrokerInfo, ClusterView, TopicPartition } from "../../core/cluster/view.ts";
import { awaitView } from "./await-view.ts";
import { mapSome } from "./map-some.ts";
import { type ConnectBroker, otherBroker, type RemoteBroker } from "./remote-broker.ts";
import { RemoteCalls } from "./remote-calls.ts";
import { isMissing, type TopicLookup } from "./topic-lookup.ts";

export interface ForwarderOptions {
  readonly view: ClusterView;
  readonly clock: Clock;
  readonly connect: ConnectBroker;
  readonly topicLookup: TopicLookup;
  /** The maximum time that a request waits for a leader. It waits less if its deadline is earlier. */
  readonly leaderWaitMsMax: number;
}

/** The broker in charge of a request: the leader of a partition, or the controller. */
export type Destination = TopicPartition | "controller";

export interface ForwardableRequest<Answer> {
  readonly to: Destination;
  /**
   * Whether the request changes something. If such a request was sent and no answer arrives, its outcome is unknown.
   */
  readonly writes: boolean;
  /**
   * The maximum time that the request waits at the broker in charge, for example for records. It does not count as
   * waiting for a leader. Default: 0.
   */
  readonly waitMsMax?: number;
  /**
   * Answers the request on this broker.
   *
   * @throws QuireError with a reason in `NOT_IN_CHARGE` if this broker is not in charge or not ready. The request then
   *   has had no effect.
   */
  local(): Promise<Answer>;
  /** Answers the request through the broker in charge. */
  remote(broker: RemoteBroker, nodeId: NodeId): Promise<Answer>;
}

/** A request for many partitions. Items whose partitions have the same leader share a call. */
export interface ForwardableItems<Item extends TopicPartition, Answer> {
  readonly items: readonly Item[];
  readonly writes: boolean;
  local(item: Item): Promise<Answer>;
  /** Returns one outcome for each item, in the same order. */
  remote(broker: RemoteBroker, items: readonly Item[], nodeId: NodeId): Promise<readonly (Answer | QuireError)[]>;
  readonly itemsPerCall: number;
}

/**
 * The maximum number of items of one request that this broker answers concurrently. More of them would delay other
 * requests.
 */
const LOCAL_ITEMS_AT_A_TIME = 64;

/** The pause between two attempts doubles from the minimum to the maximum. */
const PAUSE_MS_MIN = 10;
const PAUSE_MS_MAX = 320;
/** The time that a request waits for a leader on a broker that is cut off. Its client should ask another broker. */
const CUT_OFF_WAIT_MS = 500;

/**
 * The error reasons of a broker that is not in charge of a request or not ready. The request has had no effect, and
 * another attempt may succeed.
 */
const NOT_IN_CHARGE: ReadonlySet<Reason> = new Set(["NOT_LEADER", "LEADER_UNKNOWN", "NOT_READY"]);
/**
 * Like `NOT_IN_CHARGE`, but for refusals by another broker. That broker may also be stopping, or its replica may have
 * failed.
 */
const REMOTE_NOT_IN_CHARGE: ReadonlySet<Reason> = new Set([...NOT_IN_CHARGE, "SHUTTING_DOWN", "REPLICA_FAILED"]);

/**
 * Answers requests on this broker or through the broker in charge. Briefly waits while the broker in charge is unknown
 * or not ready. Repeats a request only if the previous attempt had no effect, or if the request changes nothing. All
 * other retries are left to the client. A call to another broker ends when that broker is no longer in charge.
 */
export class Forwarder {
  readonly #options: ForwarderOptions;
  readonly #remoteCalls: RemoteCalls;

  constructor(options: ForwarderOptions) {
    this.#options = options;
    this.#remoteCalls = new RemoteCalls(options.clock);
  }

  async run<Answer>(context: CallContext, request: ForwardableRequest<Answer>): Promise<Answer> {
    const { clock } = this.#options;
    const search = new LeaderSearch(this.#options, context);
    let waitMsLeft = request.waitMsMax ?? 0;
    for (;;) {
      const beganMs = clock.monotonicMs();
      const attempt = await this.#attempt(context, request);
      if ("answer" in attempt) return attempt.answer;
      const waitedMs = Math.min(waitMsLeft, clock.monotonicMs() - beganMs);
      waitMsLeft -= waitedMs;
      search.extend(waitedMs);
      if (!(await search.pause())) throw attempt.refusal;
    }
  }

  /** Answers a request for many partitions. Returns one outcome for each item, in the order of the items. */
  async runEach<Item extends TopicPartition, Answer>(
    context: CallContext,
    request: ForwardableItems<Item, Answer>,
  ): Promise<(Answer | QuireError)[]> {
    const search = new LeaderSearch(this.#options, context);
    const outcomes: (Answer | QuireError)[] = [];
    let open: readonly number[] = request.items.map((_, position) => position);
    for (;;) {
      open = await this.#attemptEach(context, request, open, outcomes);
      if (open.length === 0 || !(await search.pause())) return outcomes;
    }
  }

  /** Answers a request on the given broker, which may be this one, with a single attempt. */
  async runAt<Answer>(
    nodeId: NodeId,
    context: CallContext,
    request: Pick<ForwardableRequest<Answer>, "writes" | "local" | "remote">,
  ): Promise<Answer> {
    if (nodeId === this.#options.view.self) return await request.local();
    const broker = this.broker(nodeId, context);
    if (broker === undefined) throw notConnected(nodeId);
    try {
      return await request.remote(broker, nodeId);
    } catch (thrown) {
      throw thrown instanceof NoAnswerError ? judgeFailure(thrown, request).error : thrown;
    }
  }

  /** Prepares requests to the given broker. Returns undefined if it is this broker or seems to be down. */
  broker(nodeId: NodeId, context: CallContext): RemoteBroker | undefined {
    const broker = otherBroker(this.#options.view, nodeId);
    return broker && this.#options.connect(broker, context);
  }

  /**
   * Tries once to answer the request. Returns the answer, or the error after which this broker may try again. Throws
   * every other error.
   */
  async #attempt<Answer>(
    context: CallContext,
    request: ForwardableRequest<Answer>,
  ): Promise<{ answer: Answer } | { refusal: QuireError }> {
    const { to } = request;
    let refusal: QuireError;
    try {
      return {
        answer: await (to === "controller"
          ? request.local()
          : this.#options.topicLookup.withNewest([to.topic], context, request.local)),
      };
    } catch (thrown) {
      refusal = toQuireError(thrown);
      if (!NOT_IN_CHARGE.has(refusal.reason) || context.forwarded) throw thrown;
    }
    const broker = this.#brokerInCharge(to);
    if (broker === undefined) return { refusal };
    const topicId = to === "controller" ? undefined : this.#topicIdOf(to);
    try {
      const ask = (remote: RemoteBroker): Promise<Answer> => request.remote(remote, broker.nodeId);
      return { answer: await this.#askInCharge(broker, [to], context, ask) };
    } catch (thrown) {
      const { error, isOpen } = judgeFailure(thrown, request);
      if (isOpen) return { refusal: error };
      const outdated = to !== "controller" && isMissing(error) ? await this.#outdated(to, topicId, context) : undefined;
      if (outdated !== undefined) return { refusal: outdated };
      throw error;
    }
  }

  /**
   * Checks a leader's answer that a topic or partition is missing. The leader of a deleted topic may not know yet that
   * the topic was created again, and does not ask the controller for a forwarded request. Returns undefined if the
   * answer holds, and otherwise the error after which this broker may try again.
   *
   * @param topicId the topic whose leader was asked
   */
  async #outdated(
    at: TopicPartition,
    topicId: string | undefined,
    context: CallContext,
  ): Promise<QuireError | undefined> {
    const lookup = await this.#options.topicLookup.checkMissing([at.topic], context).catch(toQuireError);
    if (lookup instanceof QuireError) return lookup;
    const newestId = this.#topicIdOf(at);
    return newestId === undefined || newestId === topicId
      ? undefined
      : metadataBehind(this.#options.view.self, at.topic);
  }

  #topicIdOf({ topic }: TopicPartition): string | undefined {
    return this.#options.view.topic(topic)?.topicId;
  }

  /**
   * Tries once to answer the items at the positions `open`, and stores their outcomes. Returns the positions of the
   * items to try again.
   */
  async #attemptEach<Item extends TopicPartition, Answer>(
    context: CallContext,
    request: ForwardableItems<Item, Answer>,
    open: readonly number[],
    outcomes: (Answer | QuireError)[],
  ): Promise<readonly number[]> {
    const { items } = request;
    await this.#answerLocally(context, request, open, outcomes);
    const others = context.forwarded ? [] : open.filter((position) => hasReason(NOT_IN_CHARGE, outcomes[position]));
    const stillOpen: number[] = [];
    await Promise.all(
      this.#calls(request, others, stillOpen).map(async ({ broker, positions }) => {
        const asked = positions.map((position) => items[position] as Item);
        const topicIds = asked.map((item) => this.#topicIdOf(item));
        const ask = (remote: RemoteBroker) => request.remote(remote, asked, broker.nodeId);
        const answers = await this.#askInCharge(broker, asked, context, ask).catch((thrown: unknown) =>
          judgeFailure(thrown, request),
        );
        const judged = positions.map(async (position, i) => {
          const isAnswered = !("isOpen" in answers);
          const answer = isAnswered ? answers[i] : answers.error;
          const outdated = isMissing(answer) ? await this.#outdated(asked[i] as Item, topicIds[i], context) : undefined;
          const outcome = outdated ?? answer;
          outcomes[position] =
            outcome !== undefined
              ? outcome
              : new QuireError("INTERNAL", `broker ${broker.nodeId} did not answer for this partition`);
          if (isAnswered ? hasReason(REMOTE_NOT_IN_CHARGE, outcome) : answers.isOpen) stillOpen.push(position);
        });
        await Promise.all(judged);
      }),
    );
    return stillOpen;
  }

  /** Answers the items that this broker can answer. One lookup covers all topics that its cluster view lacks. */
  async #answerLocally<Item extends TopicPartition, Answer>(
    context: CallContext,
    { items, local }: Pick<ForwardableItems<Item, Answer>, "items" | "local">,
    open: readonly number[],
    outcomes: (Answer | QuireError)[],
  ): Promise<void> {
    const answer = (positions: readonly number[]): Promise<unknown> =>
      mapSome(
        positions,
        LOCAL_ITEMS_AT_A_TIME,
        async (position) => {
          outcomes[position] = await local(items[position] as Item).catch(toOutcome);
        },
        context.lane,
      );
    await answer(open);
    const missing = open.filter((position) => isMissing(outcomes[position]));
    if (missing.length === 0) return;
    const topics = new Set(missing.map((position) => (items[position] as Item).topic));
    const outcome = await this.#options.topicLookup.checkMissing([...topics], context).catch(toQuireError);
    if (outcome === true) await answer(missing);
    else if (outcome instanceof QuireError) for (const position of missing) outcomes[position] = outcome;
  }

  /** Groups items into calls by the broker in charge. Adds items without a known broker in charge to `stillOpen`. */
  #calls<Item extends TopicPartition>(
    { items, itemsPerCall }: { readonly items: readonly Item[]; readonly itemsPerCall: number },
    others: readonly number[],
    stillOpen: number[],
  ): { broker: BrokerInfo; positions: number[] }[] {
    const calls: { broker: BrokerInfo; positions: number[] }[] = [];
    for (const position of others) {
      const broker = this.#brokerInCharge(items[position] as Item);
      const call = calls.find(
        (begun) => begun.broker.nodeId === broker?.nodeId && begun.positions.length < itemsPerCall,
      );
      if (broker === undefined) stillOpen.push(position);
      else if (call === undefined) calls.push({ broker, positions: [position] });
      else call.positions.push(position);
    }
    return calls;
  }

  /**
   * Calls the broker in charge of `destinations`, until other brokers are in charge of all of them.
   *
   * @throws NoAnswerError in that case; otherwise the error of `ask`
   */
  #askInCharge<Answer>(
    broker: BrokerInfo,
    destinations: readonly Destination[],
    context: CallContext,
    ask: (remote: RemoteBroker) => Promise<Answer>,
  ): Promise<Answer> {
    const { nodeId } = broker;
    const isReplaced = (): boolean => destinations.every((to) => (this.#inCharge(to) ?? nodeId) !== nodeId);
    return this.#remoteCalls.run({ nodeId, isReplaced }, context.signal, (signal) =>
      ask(this.#options.connect(broker, { ...context, signal })),
    );
  }

  #brokerInCharge(to: Destination): BrokerInfo | undefined {
    return otherBroker(this.#options.view, this.#inCharge(to));
  }

  #inCharge(to: Destination): NodeId | undefined {
    const { view } = this.#options;
    if (to === "controller") return view.controller;
    const partition = view.partition(to);
    return partition && view.leader(partition.replicaSetId)?.nodeId;
  }
}

/** Whether this broker has lost the controller and its links to most brokers. */
function isCutOff(view: ClusterView): boolean {
  if (!view.ready || view.controller !== undefined) return false;
  const brokers = view.brokers();
  return 2 * brokers.filter(({ nodeId }) => view.isAlive(nodeId)).length <= brokers.length;
}

/** Controls the pauses of one request that waits for a leader. */
class LeaderSearch {
  readonly #options: ForwarderOptions;
  readonly #signal: AbortSignal;
  readonly #deadlineMs: number;
  /** The time from which the wait counts. */
  #beganMs: number;
  readonly #backoff = new Backoff(PAUSE_MS_MIN, PAUSE_MS_MAX);

  constructor(options: ForwarderOptions, context: CallContext) {
    this.#options = options;
    this.#signal = context.signal;
    const nowMs = options.clock.monotonicMs();
    // The last tenth of the remaining time is reserved for the answer that there is no leader.
    this.#deadlineMs = nowMs + context.remainingMs() * 0.9;
    this.#beganMs = nowMs;
  }

  extend(ms: number): void {
    this.#beganMs += ms;
  }

  /**
   * Waits until the cluster view changes or the pause is over. Returns false if no time is left for another attempt, or
   * if the caller has cancelled the request.
   */
  async pause(): Promise<boolean> {
    const { view, clock, leaderWaitMsMax } = this.#options;
    const waitMsMax = isCutOff(view) ? Math.min(CUT_OFF_WAIT_MS, leaderWaitMsMax) : leaderWaitMsMax;
    const leftMs = Math.min(this.#beganMs + waitMsMax, this.#deadlineMs) - clock.monotonicMs();
    if (this.#signal.aborted || leftMs <= 0) return false;
    // The pause also ends without a change, because the cluster view does not show when a new leader becomes ready.
    await awaitView(this.#options, Math.min(this.#backoff.next(), leftMs), this.#signal, () => true);
    return !this.#signal.aborted;
  }
}

/** Returns the error to report for a failed call, and whether another attempt may succeed. */
function judgeFailure(
  thrown: unknown,
  { writes }: { readonly writes: boolean },
): { error: QuireError; isOpen: boolean } {
  const error = toQuireError(thrown);
  if (!(error instanceof NoAnswerError)) return { error, isOpen: REMOTE_NOT_IN_CHARGE.has(error.reason) };
  const isOpen = !error.wasSent || (error.reason === "BROKER_UNREACHABLE" && !writes);
  return { error: !isOpen && writes ? outcomeUnknown(error) : error, isOpen };
}

/**
 * Returns the error as the outcome of one item. Throws if an invariant is broken, because this must stop the process.
 */
function toOutcome(thrown: unknown): QuireError {
  const error = toQuireError(thrown);
  if (error.cause instanceof InvariantError) throw error;
  return error;
}

const hasReason = (reasons: ReadonlySet<Reason>, outcome: unknown): boolean =>
  outcome instanceof QuireError && reasons.has(outcome.reason);

const outcomeUnknown = (cause: QuireError): QuireError =>
  new QuireError(
    "WRITE_OUTCOME_UNKNOWN",
    `the broker in charge did not answer (${cause.message}); the request may or may not have been carried out`,
    {
      cause,
    },
  );
