import { queueLimits } from "../../../../base/limits.ts";
import type { LeaseDraft } from "../../../../core/broker/queues/dispatch/lease-draft.ts";
import type { LedQueuePartition } from "../../../../core/broker/queues/leader/led-partition.ts";
import type { Horizon, ServedGroupState } from "../../../../core/broker/queues/state/served-group-state.ts";

/**
 * The horizon is ahead by the number of jobs in the current and the previous period. It is moved when half of that is
 * left, which outlasts a lingering step.
 */
const PERIOD_MS = 400;
const LEAD_MIN = 8;

/** Returns a horizon with an offset for each priority that `given` has. */
function horizonOf(given: Horizon, offsetOf: (priority: number, offset: number) => number): Horizon {
  const offsets: number[] = [];
  for (const [priority, offset] of Object.entries(given))
    offsets[Number(priority)] = offsetOf(Number(priority), offset);
  return offsets.length > queueLimits.priority + 1 ? { ...offsets } : Array.from(offsets, (offset) => offset ?? 0);
}

/**
 * Keeps `redelivered` true for every message that a client may have seen, without a second commit for each delivery. A
 * job is sent before its lease is committed only if it lies before a committed horizon, and the next leader flags the
 * waiting jobs before that horizon. Each priority has its own, or one urgent message would put a whole backlog in
 * doubt.
 */
export class SendHorizon {
  readonly #partition: Pick<LedQueuePartition, "writer" | "services">;
  readonly #group: number;
  readonly #doubtfulBefore: Horizon;
  /** Never beyond the committed horizon, nor beyond one that is proposed. */
  #earlyBefore: Horizon;
  /** The offset after the last job that this leader has handed out, by priority. It has holes. */
  #next: number[] = [];
  #unapplied = 0;
  #periodEndMs = 0;
  #jobs = 0;
  #earlierJobs = 0;

  constructor(
    partition: LedQueuePartition,
    group: number,
    { horizons: { earlyBefore, doubtfulBefore } }: ServedGroupState,
  ) {
    this.#partition = partition;
    this.#group = group;
    this.#earlyBefore = earlyBefore;
    this.#doubtfulBefore = horizonOf({ ...earlyBefore, ...doubtfulBefore }, (priority) =>
      Math.max(doubtfulBefore[priority] ?? 0, Math.min(earlyBefore[priority] ?? 0, partition.replica.highWatermark)),
    );
  }

  /** The offset from which no job is doubtful. */
  get doubtfulEnd(): number {
    return Math.max(0, ...Object.values(this.#doubtfulBefore));
  }

  /**
   * Notes that a job without a committed attempt joins a draft. Returns 1 if an earlier leader may have sent it, and
   * otherwise 0. A delayed job always waits for its commit, because its offset says nothing about its turn.
   */
  firstDelivery(draft: Pick<LeaseDraft, "mustWait">, offset: number, priority: number, isDelayed: boolean): number {
    if (isDelayed || offset >= (this.#earlyBefore[priority] ?? 0)) draft.mustWait = true;
    if (isDelayed) return 0;
    this.#jobs += 1;
    this.#next[priority] = Math.max(this.#next[priority] ?? 0, offset + 1);
    return Number(offset < (this.#doubtfulBefore[priority] ?? 0));
  }

  /**
   * Moves the horizon if it is too near or too far. The step follows the grants of all jobs that were sent, so the
   * horizon may also move back.
   */
  adjust(): void {
    const lead = this.#lead();
    const isOff = (next: number, priority: number): boolean => {
      const left = (this.#earlyBefore[priority] ?? 0) - next;
      return left < lead / 2 || left > 2 * lead;
    };
    if (this.#unapplied === 0 && this.#next.some(isOff)) this.#propose(horizonOf(this.#next, (_, next) => next + lead));
  }

  /**
   * Sends no further job early until the next call to `adjust`. A change of the leader then puts no further job in
   * doubt.
   */
  withdraw(): void {
    this.#next = [];
    if (this.#unapplied > 0 || Object.keys(this.#earlyBefore).length > 0) this.#propose([]);
  }

  #lead(): number {
    const nowMs = this.#partition.services.clock.monotonicMs();
    if (nowMs >= this.#periodEndMs) {
      this.#earlierJobs = nowMs < this.#periodEndMs + PERIOD_MS ? this.#jobs : 0;
      this.#jobs = 0;
      this.#periodEndMs = nowMs + PERIOD_MS;
    }
    return Math.max(LEAD_MIN, this.#jobs + this.#earlierJobs);
  }

  #propose(earlyBefore: Horizon): void {
    this.#earlyBefore = horizonOf(earlyBefore, (priority, offset) =>
      Math.min(offset, this.#earlyBefore[priority] ?? 0),
    );
    this.#unapplied += 1;
    this.#partition.writer.addLater(
      { kind: "horizon", group: this.#group, earlyBefore, doubtfulBefore: this.#doubtfulBefore },
      (outcome) => {
        if (--this.#unapplied === 0 && !(outcome instanceof Error)) this.#earlyBefore = earlyBefore;
      },
    );
  }
}
