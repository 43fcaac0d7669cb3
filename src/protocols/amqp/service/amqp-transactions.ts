/**
 * Commits the publishes and acks of a channel as one transaction of Quire, which is atomic across stored queues and
 * streams.
 */

import { hasDenials } from "../../../base/access/check-permissions.ts";
import { countdown, ownCall } from "../../../base/call-context.ts";
import { QuireError, toQuireError } from "../../../base/errors.ts";
import { transactionLimits } from "../../../base/limits.ts";
import { retryDelayMs } from "../../../base/retry.ts";
import { delay } from "../../../base/waiting.ts";
import { distributeRecords } from "../../../server/routing/append.ts";
import { encodeBatches, sizeLimitsFor } from "../../../server/routing/encode-batch.ts";
import type { PartitionAppend, PlainRecord } from "../../../server/routing/plain-record.ts";
import type { Progress } from "../../../server/routing/transactions/add-progress.ts";
import type { IdSource } from "../../../server/routing/transactions/transaction-steps.ts";
import { WholeTransactions } from "../../../server/routing/transactions/whole-transactions.ts";
import type { SessionCall } from "../../../server/security/session-call.ts";
import { amqpLimits } from "../model/amqp-limits.ts";
import { amqpQueueNotFound, preconditionFailed } from "../model/amqp-refusals.ts";
import { amqpOf } from "../state/local-amqp.ts";
import { type AmqpQueue, NO_REFUSALS, type Published } from "./amqp-queue.ts";
import type { AmqpRouting } from "./amqp-routing.ts";
import { countPublished } from "./count-published.ts";
import type { Target } from "./crossing/subscribers-target.ts";
import { topicCall } from "./own-call.ts";
import { publishAll } from "./publish-in-turns.ts";
import { toReach } from "./rights/route-needs.ts";
import { recordsFor } from "./topic-publish.ts";

/** The messages for each queue, in order. */
type Copies<Queue = AmqpQueue> = ReadonlyMap<Queue, readonly Published[]>;

const RETRY_DELAYS = { retryDelayMsMin: 20, retryDelayMsMax: 250 };

export class AmqpTransactions {
  readonly #routing: AmqpRouting;
  readonly #whole: WholeTransactions;
  #bytes = 0;

  constructor(routing: AmqpRouting, ids: IdSource) {
    this.#routing = routing;
    this.#whole = new WholeTransactions(routing, ids);
  }

  get usedBytes(): number {
    return this.#bytes;
  }

  /**
   * Counts the memory of messages that wait for their commit. A negative number frees it.
   *
   * @throws QuireError THROTTLED
   */
  reserve(bytes: number): void {
    const limit = amqpLimits.openTransactionsBytes;
    if (bytes > 0 && this.#bytes + bytes > limit) {
      throw new QuireError(
        "THROTTLED",
        `the open transactions on this broker hold ${this.#bytes} bytes; the limit is ${limit}: commit more often`,
      );
    }
    this.#bytes += bytes;
  }

  /**
   * Temporary queues and MQTT subscribers get their copies after the commit, and may refuse them.
   *
   * @param wasBehind whether this broker may have missed a change when it routed a message. A deleted queue then fails
   *   the commit, as in `publishToTopic`
   * @throws QuireError WRITE_OUTCOME_UNKNOWN if the transaction may be committed; PRECONDITION_FAILED if only
   *   these lack their messages; any other error if it has no effect
   */
  async commit(copies: Copies<Target>, jobs: Progress["jobs"], call: SessionCall, wasBehind = false): Promise<void> {
    const queues: [AmqpQueue, readonly Published[]][] = [];
    // A rule may have changed since the messages were routed.
    for (const [target, messages] of copies) {
      if (target.kind === "subscribers") target.check(messages, call);
      else queues.push([target, messages]);
    }
    if (hasDenials(call.permissions)) await call.require(queues.flatMap(([queue]) => toReach(queue)));
    const stored = queues.filter(([{ kind }]) => kind !== "temporary");
    const messageCount = stored.reduce((sum, [, messages]) => sum + messages.length, 0);
    // A single message is atomic by itself, and saves the round to the coordinator. A plain ack would not report a
    // lease that a failover has lost.
    if (messageCount > 1 || jobs.length > 0 || (wasBehind && stored.length > 0))
      await this.#transact(new Map(stored), jobs, call, wasBehind);
    else for (const refusal of await this.#refusalsOf(stored, call)) throw refusal;
    const later = [...copies].filter(([{ kind }]) => kind === "temporary" || kind === "subscribers");
    for (const { message } of await this.#refusalsOf(later, call))
      throw preconditionFailed(`partial tx completion: ${message}`);
  }

  async #refusalsOf(copies: readonly [Target, readonly Published[]][], call: SessionCall): Promise<QuireError[]> {
    const answers = await publishAll(copies, { call, lane: this.#routing.scheduler.of(call) });
    return answers.flatMap((refusals) => [...refusals.values()]);
  }

  /**
   * An abort returns the acknowledged messages to their queues, so only a transaction without acks is sure to survive a
   * failover.
   */
  async #transact(copies: Copies, jobs: Progress["jobs"], call: SessionCall, wasBehind: boolean): Promise<void> {
    const { clock, random } = this.#routing;
    if (jobs.length > transactionLimits.progressPerRequest) {
      throw preconditionFailed(
        `the transaction acknowledges ${jobs.length} batches; ` +
          `the limit is ${transactionLimits.progressPerRequest}: commit more often`,
      );
    }
    const context = { ...ownCall(countdown(clock, amqpLimits.commitMs)), lane: call.lane };
    for (let attempt = 1; ; attempt++) {
      const appends = await this.#appendsOf(copies, call, wasBehind);
      if (appends.length + jobs.length === 0) return;
      const error = await this.#whole.run(appends, { offsets: [], jobs }, context).then(() => undefined, toQuireError);
      if (error === undefined) return this.#count(copies, call);
      const delayMs = retryDelayMs(attempt, RETRY_DELAYS, random);
      if (!isPassing(error) || delayMs >= context.remainingMs()) throw error;
      await delay(clock, delayMs);
    }
  }

  #count(copies: Copies, call: SessionCall): void {
    for (const [{ spec }, messages] of copies) {
      const info = amqpOf(this.#routing.view).queue(spec);
      if (info !== undefined) countPublished(call, info, messages, NO_REFUSALS);
    }
  }

  /** Leaves out the queues that were deleted meanwhile. Several queues may have adopted one topic. */
  async #appendsOf(copies: Copies, call: SessionCall, wasBehind: boolean): Promise<PartitionAppend[]> {
    const routing = this.#routing;
    const byTopic = new Map<string, PlainRecord[]>();
    const topicIds = new Map<string, string | undefined>();
    const lane = routing.scheduler.of(call);
    for (const [queue, messages] of copies) {
      if (copies.size > 1) await lane.turn();
      const info =
        routing.amqp.topology.queue(queue.spec) === queue ? amqpOf(routing.view).queue(queue.spec) : undefined;
      if (info === undefined && (wasBehind || queue.wasDeletedEmpty === true)) throw amqpQueueNotFound(queue.spec);
      if (info === undefined) continue;
      topicIds.set(info.topic, routing.view.topic(info.topic)?.topicId);
      await topicCall(call, info).require([{ operation: "write", resource: "topic", name: info.topic }]);
      byTopic.set(info.topic, (byTopic.get(info.topic) ?? []).concat(recordsFor(routing, info, messages)));
    }
    const appends: PartitionAppend[][] = [];
    await lane.each(byTopic, ([topic, records]) => {
      const parts = distributeRecords(routing, topic, records);
      const batches = encodeBatches(
        parts,
        routing.time.now().latestMs,
        sizeLimitsFor({ limits: routing.writer.limits, view: routing.view }, topic),
      );
      appends.push(
        batches.map(
          (batch, at): PartitionAppend => ({
            topic,
            topicId: topicIds.get(topic),
            acks: "quorum",
            batch,
            ...(parts[at] as (typeof parts)[number]),
          }),
        ),
      );
    });
    return appends.flat();
  }
}

/**
 * A missing topic is new to its leader, or the next attempt leaves it out. A full queue or disk would not change in
 * time.
 */
const isPassing = ({ reason, status }: QuireError): boolean =>
  reason === "TRANSACTION_ABORTED" ||
  reason === "TOPIC_NOT_FOUND" ||
  reason === "NOT_LEADER" ||
  reason === "STALE_TERM" ||
  reason === "PARTITIONS_ADDED" ||
  status === "UNAVAILABLE";
