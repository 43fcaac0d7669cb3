import { LazyMap } from "../../../../base/algorithms/lazy-map.ts";
import { assert } from "../../../../base/assert.ts";
import { type QuireError, type Reason, toQuireError } from "../../../../base/errors.ts";
import { MIB, queueLimits } from "../../../../base/limits.ts";
import { metricsOf } from "../../../../base/metrics/metrics-of.ts";
import type { Timer } from "../../../../base/ports.ts";
import { Backoff } from "../../../../base/retry.ts";
import type { DispatcherGroup } from "../../../../core/broker/queues/dispatch/dispatcher-group.ts";
import type { LedQueuePartition } from "../../../../core/broker/queues/leader/led-partition.ts";
import type { ExchangeLetter } from "../../../../core/broker/queues/queues-port.ts";
import type { GroupState } from "../../../../core/broker/queues/state/group-state.ts";
import type { DeadReason } from "../../../../core/broker/queues/state/queue-steps.ts";
import { amqpMetrics } from "../../model/amqp-metrics.ts";
import type { DeathReason } from "../../model/death-reason.ts";
import type { ServedQueue } from "../../model/topology.ts";

/** The approximate maximum size of the letters that are in memory. */
const ROUND_BYTES = MIB;
const RETRY_MS_MIN = 25;
const RETRY_MS_MAX = 1_000;
/**
 * Denied letters are also tried again after this time, because temporary queues come and go without a version, and
 * suspended bindings stop holding letters back.
 */
const DENIED_MS_MAX = 60_000;
/** No later attempt would succeed, and the letter would hold up all others. */
const HOPELESS: ReadonlySet<Reason> = new Set(["RECORD_TOO_LARGE", "BATCH_TOO_LARGE", "INVALID_FIELD"]);

type Outcome = "routed" | "discarded" | "kept";

/** Workers of Quire's own protocol may serve the group too, and their dead letters have other reasons. */
const deathReasonOf = (reason: DeadReason | undefined): DeathReason =>
  reason === "rejected" || reason === "expired" || reason === "maxlen" ? reason : "delivery_limit";

/**
 * Sends the dead letters of one AMQP queue and partition to its exchange, and finishes each when all targets have
 * confirmed it. A failover can send one twice.
 */
export class ExchangeLetters {
  readonly #partition: LedQueuePartition;
  readonly #group: DispatcherGroup;
  readonly #state: GroupState;
  readonly #progressed: () => void;
  /** In the order of their deaths. */
  readonly #waiting = new Set<number>();
  /**
   * The letters of the present round that are not confirmed yet, by offset. They remember their targets, so a retry
   * repeats no copy.
   */
  #round = new Map<number, ExchangeLetter>();
  /** The letters that a rule stops. They wait apart, because later ones may have other targets. */
  readonly #denied = new Set<number>();
  /** The targets that have confirmed a letter before it was denied. */
  readonly #reached = new LazyMap<number, ExchangeLetter["reached"]>();
  #deniedTimer: Timer | undefined;
  #hasFailed = false;
  #timer: Timer | undefined;
  readonly #backoff = new Backoff(RETRY_MS_MIN, RETRY_MS_MAX);
  #isRunning = false;
  #isClosed = false;

  constructor(partition: LedQueuePartition, group: DispatcherGroup, state: GroupState, progressed: () => void) {
    this.#partition = partition;
    this.#group = group;
    this.#state = state;
    this.#progressed = progressed;
    for (const [offset, { deadReason }] of state.tried.all) if (deadReason !== undefined) this.#waiting.add(offset);
  }

  get size(): number {
    return this.#waiting.size + this.#denied.size;
  }

  /** Whether the last attempt has failed, or a rule stops some letters. */
  get isBlocked(): boolean {
    return this.#hasFailed || this.#denied.size > 0;
  }

  countBefore(end: number): number {
    let count = 0;
    for (const offsets of [this.#waiting, this.#denied]) for (const offset of offsets) if (offset < end) count += 1;
    return count;
  }

  add(offset: number): void {
    this.#waiting.add(offset);
  }

  /** Begins a round, unless one is under way. Must not be called while an entry is applied. */
  send(queue: ServedQueue): void {
    if (this.#isRunning || this.#isClosed || this.#waiting.size === 0) return;
    this.#isRunning = true;
    this.#attempt(queue).then(
      (refusal) => this.#ended(queue, refusal),
      (thrown: unknown) => this.#ended(queue, toQuireError(thrown)),
    );
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#deniedTimer?.cancel();
  }

  #ended({ vhost, name, rules }: ServedQueue, refusal: QuireError | undefined): void {
    const { clock, logger } = this.#partition.services;
    if (this.#isClosed) return;
    if (refusal === undefined) this.#backoff.reset();
    const pauseMs = refusal === undefined ? 0 : this.#backoff.next();
    if (pauseMs < RETRY_MS_MAX && this.#backoff.isAtMax) {
      logger.warn(
        { vhost, queue: name, exchange: rules.deadLetterExchange, why: refusal?.message },
        "dead letters wait for a target of their exchange",
      );
    }
    this.#hasFailed = refusal !== undefined;
    const resume = (): void => {
      this.#isRunning = false;
      this.#progressed();
    };
    if (refusal === undefined) resume();
    else this.#timer = clock.after(pauseMs, resume);
  }

  /** Returns the refusal if some letters must be sent again. */
  async #attempt(queue: ServedQueue): Promise<QuireError | undefined> {
    if (queue.rules.deadLetterExchange === undefined) return this.#endWithoutExchange();
    if (this.#round.size === 0) this.#round = await this.#read();
    if (this.#round.size === 0 || this.#isClosed) return undefined;
    const versions = this.#versions;
    const { served } = this.#partition.services.queueCluster();
    assert(served !== undefined, "a queue with a dead-letter exchange has a protocol");
    const refusals = await served.routeDeadLetters(queue, [...this.#round.values()]);
    const routed: number[] = [];
    const kept: number[] = [];
    let passing: QuireError | undefined;
    for (const [position, offset] of [...this.#round.keys()].entries()) {
      const refusal = refusals.get(position);
      if (refusal === undefined) routed.push(offset);
      else if (HOPELESS.has(refusal.reason)) kept.push(offset);
      else if (refusal.reason === "PERMISSION_DENIED") this.#deny(offset, versions);
      else passing ??= refusal;
    }
    this.#bury(routed, "routed");
    this.#bury(kept, "kept");
    // A target that takes a part of each round is only slower than its source.
    if (routed.length > 0) this.#backoff.reset();
    return passing;
  }

  /** Changes with the rules and the stored routes. */
  get #versions(): string {
    const { view } = this.#partition.services;
    return `${view.access.version} ${view.sectionVersion("amqp")}`;
  }

  #deny(offset: number, versions: string): void {
    const reached = this.#round.get(offset)?.reached;
    this.#forget(offset);
    if (reached !== undefined && reached.size > 0) this.#reached.set(offset, reached);
    this.#denied.add(offset);
    if (this.#deniedTimer === undefined && !this.#isClosed) this.#retryDenied(versions, RETRY_MS_MAX);
  }

  /**
   * Schedules the next attempt for the denied letters. An attempt reads the letters again, so it waits for a change of
   * the rules or the routes. Those may change all the time, so it also waits 1 ms for each letter.
   */
  #retryDenied(versions: string, waitedMs: number): void {
    this.#deniedTimer = this.#partition.services.clock.after(RETRY_MS_MAX, () => {
      const dueMs = this.#versions === versions ? DENIED_MS_MAX : Math.min(DENIED_MS_MAX, this.#denied.size);
      if (waitedMs < dueMs) return this.#retryDenied(versions, waitedMs + RETRY_MS_MAX);
      this.#deniedTimer = undefined;
      this.#hasFailed = true;
      for (const offset of this.#denied) this.#waiting.add(offset);
      this.#denied.clear();
      this.#progressed();
    });
  }

  /**
   * Discards the letters of a queue without an exchange, except those at the delivery limit. The application has not
   * asked for the loss of a message that exceeds the delivery limit or cannot be read, so an operator can still retry
   * it.
   */
  #endWithoutExchange(): undefined {
    const offsets = this.#next();
    const isKept = (offset: number): boolean => this.#reasonOf(offset) === "delivery_limit";
    const others = offsets.filter((offset) => !isKept(offset));
    this.#bury(offsets.filter(isKept), "kept");
    this.#bury(others, "discarded");
  }

  /**
   * Reads in the order of the log, so that many letters share a read, and returns them in the order of their deaths.
   */
  async #read(): Promise<Map<number, ExchangeLetter>> {
    const { batches, services } = this.#partition;
    const offsets = this.#next();
    const letters = new Map<number, ExchangeLetter>();
    let bytes = 0;
    for (const offset of [...offsets].sort((a, b) => a - b)) {
      const batch = batches.find(offset) ?? (await batches.load(offset));
      const at = batch?.positionOf(offset) ?? -1;
      if (batch === undefined || batch.problem(at) !== undefined) this.#bury([offset], "kept");
      else {
        letters.set(offset, {
          record: services.records.decode(batch.slice(at, at)),
          reason: this.#reasonOf(offset),
          reached: this.#reached.get(offset) ?? new Set(),
        });
        bytes += batch.size(at);
      }
      if (bytes >= ROUND_BYTES) break;
    }
    return new Map(
      offsets.flatMap((offset) => (letters.has(offset) ? [[offset, letters.get(offset) as ExchangeLetter]] : [])),
    );
  }

  /** Skips the letters that an operator's trim has deleted. */
  #next(): number[] {
    const offsets: number[] = [];
    for (const offset of this.#waiting) {
      if (this.#state.tried.get(offset)?.deadReason === undefined) this.#forget(offset);
      else if (offsets.push(offset) === queueLimits.jobsAtOnce) break;
    }
    return offsets;
  }

  #forget(offset: number): void {
    this.#waiting.delete(offset);
    this.#round.delete(offset);
    this.#reached.delete(offset);
  }

  #reasonOf(offset: number): DeathReason {
    return deathReasonOf(this.#state.tried.get(offset)?.deadReason);
  }

  /** Finishes letters, and counts those that were not routed. The routing counts the letters that it gets. */
  #bury(offsets: readonly number[], outcome: Outcome): void {
    const { writer, services } = this.#partition;
    for (const offset of offsets) {
      this.#forget(offset);
      if (outcome !== "routed")
        metricsOf(services.metrics, amqpMetrics)
          .counter("quire_amqp_dead_letters_total", { reason: this.#reasonOf(offset), outcome })
          .add();
    }
    if (offsets.length > 0)
      writer.add({ kind: "bury", group: this.#group.info.id, offsets, holdsKeys: false, forgets: outcome !== "kept" });
  }
}
