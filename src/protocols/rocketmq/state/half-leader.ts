import { sumOf } from "../../../base/algorithms/sum-of.ts";
import { QuireError } from "../../../base/errors.ts";
import { metricsOf } from "../../../base/metrics/metrics-of.ts";
import { EntryKind } from "../../../base/records/entry-kind.ts";
import { plainHeader } from "../../../base/records/record-batch.ts";
import { encodeHalfIndex } from "../../../core/broker/formats/half-index.ts";
import { encodeSteps } from "../../../core/broker/formats/steps-codec.ts";
import type { LeaderServices } from "../../../core/broker/leader-services.ts";
import { confirm } from "../../../core/broker/partition/confirm-read.ts";
import type { PartitionState } from "../../../core/broker/partition/partition-state.ts";
import type { TopicPartition } from "../../../core/cluster/view.ts";
import type { Leadership, Proposal, Replica } from "../../../core/replica/replica-ports.ts";
import { rocketmqMetrics } from "../model/rocketmq-metrics.ts";
import {
  type AskProducers,
  belongsTo,
  type HalfDecision,
  type HalfMessage,
  type HalfOutcome,
  halfLimits,
} from "./half-messages-port.ts";
import { bytesOf, HalfState, type HalfStep } from "./half-state.ts";

/** What the leaders of one broker share. */
interface LeadingBroker {
  /** @throws QuireError QUOTA_EXCEEDED */
  takeMemory(bytes: number): void;
  stepApplied(): void;
}

/** Outcomes are forgotten in steps of this time, so that few entries are needed. */
const FORGET_MS = 5_000;

export const halfLimitReached = (
  holder: string,
  limit: number,
  what: string,
  remedy = "decide or discard some",
): QuireError =>
  new QuireError("QUOTA_EXCEEDED", `${holder} has reached its limit of ${limit} ${what}; ${remedy}`, {
    details: { limit },
    retryAfterMs: 1_000,
  });

/**
 * Changes the half messages of a partition during one term. It is created when all entries of earlier terms are
 * applied.
 */
export class HalfLeader {
  readonly at: TopicPartition;
  readonly replica: Replica;
  readonly state: HalfState;
  /** The messages that are proposed, but not applied yet. */
  readonly storing = { count: 0, bytes: 0 };
  readonly #name: string;
  readonly #leadership: Leadership;
  readonly #services: LeaderServices;
  readonly #broker: LeadingBroker;
  /**
   * The proposed decisions. Replicas cannot refuse a batch, so only this prevents a second record. A caller's timeout
   * must not remove one.
   */
  readonly #deciding = new Map<string, Promise<void>>();
  /** When this leader first saw that the next check of a message lies too far ahead, on the monotonic clock. */
  #misdatedSinceMs = new Map<string, number>();
  #isTending = false;

  constructor({ topic, partition }: TopicPartition, replica: Replica, services: LeaderServices, broker: LeadingBroker) {
    this.at = { topic, partition };
    this.replica = replica;
    this.state = (replica.machine as PartitionState).stateOf(HalfState);
    this.#name = `${topic}/${partition}`;
    this.#leadership = replica.leadership;
    this.#services = services;
    this.#broker = broker;
  }

  get isLed(): boolean {
    return this.#leadership.isLed;
  }

  /**
   * Stores a half message. Can be repeated. Returns the outcome if the message already has one.
   *
   * @throws QuireError QUOTA_EXCEEDED, DISK_FULL, DEADLINE, WRITE_OUTCOME_UNKNOWN
   */
  async store(message: HalfMessage): Promise<HalfOutcome | undefined> {
    if (!this.state.knows(message.transactionId)) await this.#storeNew(message);
    return this.state.outcomes.get(message.transactionId)?.[0];
  }

  async #storeNew(message: HalfMessage): Promise<void> {
    const ageMs = this.#services.time.now().earliestMs - message.storedMs;
    // A repetition may have overtaken this request, and its outcome may be forgotten.
    if (ageMs > halfLimits.rememberedMsMin)
      throw new QuireError("DEADLINE", `the half message took ${ageMs} ms to reach ${this.#name}; send it again`);
    await this.#inTime(this.#add([message], { kind: "store", message }));
    this.#count("stored");
  }

  /**
   * Stores a page of a backup. Can be repeated. @throws QuireError PRECONDITION_FAILED if an earlier page is missing,
   * and as `store`
   */
  async restore(page: number, messages: readonly HalfMessage[]): Promise<void> {
    if (page > this.state.restoredPages) await confirm(this.#services, this.at, this.replica);
    const next = this.state.restoredPages;
    if (page > next)
      throw new QuireError(
        "PRECONDITION_FAILED",
        `${this.#name} needs page ${next} of its half messages, not ${page}; send the pages in order`,
      );
    if (page === next) await this.#inTime(this.#add(messages, { kind: "restore", page, messages }));
  }

  /**
   * Commits a half message or rolls it back. Can be repeated.
   *
   * @throws QuireError HALF_MESSAGE_NOT_FOUND, HALF_MESSAGE_DECIDED, PERMISSION_DENIED, DISK_FULL,
   *   WRITE_OUTCOME_UNKNOWN
   */
  async decide({ transactionId, outcome, user }: HalfDecision): Promise<void> {
    // A leader that was replaced without noticing lacks the newest messages.
    if (!this.state.knows(transactionId)) await confirm(this.#services, this.at, this.replica);
    const message = this.state.messages.get(transactionId);
    if (message !== undefined) {
      if (user !== undefined && !belongsTo(message, user)) {
        throw new QuireError(
          "PERMISSION_DENIED",
          `another user has sent half message ${transactionId}; only that user or an operator can decide it`,
        );
      }
      await this.#inTime(this.#deciding.get(transactionId) ?? this.#proposeDecision(message, outcome));
    }
    const [actual] = this.state.outcomes.get(transactionId) ?? [];
    if (actual === outcome) return;
    const details = { topic: this.at.topic, transactionId };
    if (actual === undefined) {
      const text =
        `${this.#name} has no half message ${transactionId}; ` +
        "it was never stored, or was decided more than a minute ago";
      throw new QuireError("HALF_MESSAGE_NOT_FOUND", text, { details });
    }
    const text = `half message ${transactionId} is ${actual} already, and cannot be ${outcome}`;
    throw new QuireError("HALF_MESSAGE_DECIDED", text, { details: { ...details, outcome: actual } });
  }

  /** Forgets old outcomes, and checks the messages that are due. Does nothing while the previous call runs. */
  async tend(ask: AskProducers, isBrokerCrowded: boolean): Promise<void> {
    if (this.#isTending) return;
    this.#isTending = true;
    try {
      await this.#forget(isBrokerCrowded || 2 * this.state.outcomes.size >= halfLimits.outcomesPerPartition);
      await this.#check(ask);
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
      this.#services.logger.debug({ ...this.at, why: thrown.message }, "half messages were not checked");
    } finally {
      this.#isTending = false;
    }
  }

  async #forget(isCrowded: boolean): Promise<void> {
    const { earliestMs, latestMs, isCertain } = this.#services.time.now();
    const beforeMs = earliestMs - (isCrowded ? halfLimits.rememberedMsMin : halfLimits.rememberedMs);
    let count = 0;
    for (const [, timeMs] of this.state.outcomes.values()) {
      // A date from a wrong clock would otherwise keep all later outcomes, until the partition is full.
      const isMisdated = isCrowded && isCertain && timeMs > latestMs + halfLimits.rememberedMsMin;
      if (timeMs >= beforeMs - (count === 0 ? FORGET_MS : 0) && !isMisdated) break;
      count += 1;
    }
    if (count > 0) await this.#write({ kind: "forget", count });
  }

  async #check(ask: AskProducers): Promise<void> {
    const { time, logger } = this.#services;
    const due = this.#dueMessages()
      .sort((a, b) => a.dueMs - b.dueMs)
      .slice(0, halfLimits.checksAtOnce);
    if (due.length === 0) return;
    // A leader without a quorum could not count its checks.
    await confirm(this.#services, this.at, this.replica);
    const dying = due.filter(({ checks, checksMax }) => checks >= checksMax);
    const others = due.filter((message) => !dying.includes(message));
    const transactionIds = [...dying, ...others.slice(0, await ask(this.at, others))].map(
      ({ transactionId }) => transactionId,
    );
    await this.#write({ kind: "check", transactionIds, nowMs: Math.ceil(time.now().latestMs) });
    this.#count("checked", transactionIds.length - dying.length);
    this.#count("dead", dying.length);
    if (dying.length > 0)
      logger.warn({ ...this.at, count: dying.length }, "no producer has decided half messages; commit or discard them");
  }

  /**
   * Returns the messages whose check is due. A broker that has just started may date a check by its wrong clock. The
   * delay then counts from its discovery.
   */
  #dueMessages(): HalfMessage[] {
    const { time, clock } = this.#services;
    const { earliestMs, latestMs, isCertain } = time.now();
    const nowMs = clock.monotonicMs();
    const known = this.#misdatedSinceMs;
    this.#misdatedSinceMs = new Map();
    return [...this.state.messages.values()].filter((message) => {
      const { transactionId, state, storedMs, dueMs, checks, checkIntervalMs } = message;
      if (state !== "undecided") return false;
      const delayMs = checks === 0 ? dueMs - storedMs : checkIntervalMs;
      if (!isCertain || dueMs <= latestMs + delayMs) return dueMs <= earliestMs;
      const sinceMs = known.get(transactionId) ?? nowMs;
      this.#misdatedSinceMs.set(transactionId, sinceMs);
      return nowMs >= sinceMs + delayMs;
    });
  }

  async #add(messages: readonly HalfMessage[], step: HalfStep): Promise<void> {
    const { state, storing } = this;
    const { perPartition, bytesPerPartition, outcomesPerPartition } = halfLimits;
    const bytes = sumOf(messages, bytesOf);
    const count = state.messages.size + storing.count + messages.length;
    if (count > perPartition) throw halfLimitReached(this.#name, perPartition, "half messages");
    if (state.messageBytes + storing.bytes + bytes > bytesPerPartition)
      throw halfLimitReached(this.#name, bytesPerPartition, "bytes of half messages");
    if (count + state.outcomes.size > outcomesPerPartition) {
      throw halfLimitReached(
        this.#name,
        outcomesPerPartition,
        "half messages in a minute",
        "send fewer, or create a topic with more partitions",
      );
    }
    this.#services.checkRoom(this.at, bytes, this.replica);
    this.#broker.takeMemory(bytes);
    storing.count += messages.length;
    storing.bytes += bytes;
    try {
      await this.#write(step);
    } finally {
      storing.count -= messages.length;
      storing.bytes -= bytes;
    }
  }

  #proposeDecision(message: HalfMessage, outcome: HalfOutcome): Promise<void> {
    const { transactionId } = message;
    const nowMs = Math.ceil(this.#services.time.now().latestMs);
    const proposed =
      outcome === "committed" ? this.#append(message, nowMs) : this.#write({ kind: "discard", transactionId, nowMs });
    const settled = proposed.finally(() => this.#deciding.delete(transactionId)).then(() => this.#count(outcome));
    this.#deciding.set(transactionId, settled);
    return settled;
  }

  async #append({ transactionId, record }: HalfMessage, nowMs: number): Promise<void> {
    const body = Buffer.from(record, "base64");
    this.#services.checkRoom(this.at, body.length, this.replica);
    this.#services.proposeWaiting(this.replica);
    const batch = plainHeader(body, { recordCount: 1, baseTimestampMs: nowMs, maxTimestampMs: nowMs });
    await this.#propose({ kind: EntryKind.records, batch, recordIndex: encodeHalfIndex(transactionId), body });
    this.#services.traffic.written(this.replica.replicaSetId, 1, body.length);
  }

  #count(event: "stored" | "checked" | "dead" | HalfOutcome, count = 1): void {
    metricsOf(this.#services.metrics, rocketmqMetrics).counter("quire_half_message_events_total", { event }).add(count);
  }

  async #write(step: HalfStep): Promise<void> {
    await this.#propose({ kind: EntryKind.halfSteps, body: encodeSteps([JSON.stringify(step)]) });
    this.#broker.stepApplied();
  }

  /** Resolves when the entry is applied. After a rejection, the entry is not written, or this term has ended. */
  #propose(proposal: Proposal): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#leadership.propose(proposal, (outcome) =>
        outcome instanceof Error ? reject(this.#services.partitions.explain(this.at, outcome)) : resolve(),
      );
    });
  }

  #inTime(change: Promise<void>): Promise<void> {
    const { deadlines, confirmMsMax } = this.#services;
    const late = (): QuireError =>
      new QuireError(
        "WRITE_OUTCOME_UNKNOWN",
        `${this.#name} did not confirm a change within ${confirmMsMax} ms; repeating it does no harm`,
      );
    return deadlines.within<void>(confirmMsMax, late, (resolve, reject) => void change.then(resolve, reject));
  }
}
