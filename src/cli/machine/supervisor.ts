import type { Clock, Logger, Timer } from "../../base/ports.ts";
import { Backoff } from "../../base/retry.ts";

const RESTART_MS_MIN = 500;
const RESTART_MS_MAX = 30_000;
/** A broker that has served for this long starts again after the shortest pause. */
const STABLE_MS = 60_000;
/** Shorter than `TimeoutStopSec` of the systemd unit, so that the log names the broker that hangs. */
const STOP_TIMEOUT_MS = 25_000;

export interface ChildEvents {
  /** The broker serves clients. */
  onReady(): void;
  /** The broker was removed from its cluster, and is about to end. */
  onRemoved(): void;
  /** Called once. `how` is the exit code, the signal or an error message. */
  onEnd(end: { readonly how: string; readonly isClean: boolean }): void;
}

export interface Child {
  stop(): void;
  kill(): void;
}

export interface SupervisorOptions {
  /** The first broker comes first. */
  readonly nodeIds: readonly number[];
  /**
   * The further brokers that belong to no cluster yet. They wait until the first broker serves, because they join
   * whichever cluster answers at its address. The others cannot wait: the first broker may need their votes.
   */
  readonly newNodeIds: readonly number[];
  readonly start: (nodeId: number, events: ChildEvents) => Child;
  /** Called once, when each broker has served clients or was removed. */
  readonly onReady: () => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * `done`: all brokers have stopped cleanly or were removed. `unclean`: a broker failed or was killed while it stopped.
 * `unstartable`: no broker could start.
 */
export type Outcome = "done" | "unclean" | "unstartable";

interface Slot {
  readonly nodeId: number;
  child: Child | undefined;
  restart: Timer | undefined;
  readonly backoff: Backoff;
  /** Undefined until the present process serves clients. */
  readyMs: number | undefined;
  hasServed: boolean;
  hasFailed: boolean;
  isRemoved: boolean;
}

/**
 * Keeps the brokers of a machine running. The failure of one broker never stops the others, because they serve other
 * partitions.
 */
export class Supervisor {
  readonly #ending = Promise.withResolvers<Outcome>();
  /** Resolves when no broker runs, and none will start again. */
  readonly ended = this.#ending.promise;
  readonly #options: SupervisorOptions;
  readonly #slots: readonly Slot[];
  /** The new brokers that have not started yet. */
  readonly #waiting: Set<Slot>;
  #outcome: Outcome = "done";
  #isReady = false;
  /** Set from the beginning of the stop. */
  #killTimer: Timer | undefined;

  constructor(options: SupervisorOptions) {
    this.#options = options;
    const idle = {
      child: undefined,
      restart: undefined,
      readyMs: undefined,
      hasServed: false,
      hasFailed: false,
      isRemoved: false,
    };
    this.#slots = options.nodeIds.map((nodeId) => ({
      ...idle,
      nodeId,
      backoff: new Backoff(RESTART_MS_MIN, RESTART_MS_MAX),
    }));
    this.#waiting = new Set(this.#slots.filter(({ nodeId }) => options.newNodeIds.includes(nodeId)));
    for (const slot of this.#slots) if (!this.#waiting.has(slot)) this.#start(slot);
  }

  /** Stops all brokers at the same time, and kills those that take too long. Idempotent. */
  stop(): void {
    const { clock, logger } = this.#options;
    if (this.#killTimer !== undefined) return;
    this.#waiting.clear();
    this.#killTimer = clock.after(STOP_TIMEOUT_MS, () => {
      for (const { nodeId, child } of this.#slots) {
        if (child !== undefined)
          logger.error(
            { broker: nodeId, afterMs: STOP_TIMEOUT_MS },
            "the broker has not stopped in time, and is killed",
          );
        child?.kill();
      }
    });
    for (const slot of this.#slots) {
      slot.restart?.cancel();
      slot.child?.stop();
    }
    this.#endIfIdle();
  }

  #start(slot: Slot): void {
    slot.readyMs = undefined;
    slot.child = this.#options.start(slot.nodeId, {
      onReady: () => {
        slot.readyMs = this.#options.clock.monotonicMs();
        slot.hasServed = true;
        this.#onStarted(slot);
      },
      onRemoved: () => {
        slot.isRemoved = true;
        this.#onStarted(slot);
      },
      onEnd: (end) => this.#onEnd(slot, end),
    });
  }

  #onStarted(slot: Slot): void {
    if (slot === this.#slots[0]) {
      for (const waiting of this.#waiting) this.#start(waiting);
      this.#waiting.clear();
    }
    if (this.#isReady || !this.#slots.every(({ hasServed, isRemoved }) => hasServed || isRemoved)) return;
    this.#isReady = true;
    this.#options.onReady();
  }

  #onEnd(slot: Slot, { how, isClean }: Parameters<ChildEvents["onEnd"]>[0]): void {
    slot.child = undefined;
    if (this.#killTimer !== undefined) {
      // A process that is still loading its program has no handler for signals yet.
      if (!isClean && slot.readyMs !== undefined) this.#outcome = "unclean";
      this.#endIfIdle();
    } else if (slot.isRemoved) {
      if (this.#slots.every(({ isRemoved }) => isRemoved)) this.stop();
    } else {
      slot.hasFailed = true;
      if (this.#slots.some((each) => each.hasServed || !(each.hasFailed || this.#waiting.has(each))))
        this.#restartLater(slot, how);
      else this.#giveUp();
    }
  }

  #restartLater(slot: Slot, how: string): void {
    const { clock, logger } = this.#options;
    if (slot.readyMs !== undefined && clock.monotonicMs() - slot.readyMs >= STABLE_MS) slot.backoff.reset();
    logger.error(
      { broker: slot.nodeId, how, restartInMs: slot.backoff.pauseMs },
      "the broker has ended, and will start again",
    );
    slot.restart = clock.after(slot.backoff.next(), () => this.#start(slot));
  }

  #giveUp(): void {
    this.#outcome = "unstartable";
    this.stop();
  }

  #endIfIdle(): void {
    if (this.#slots.some(({ child }) => child !== undefined)) return;
    this.#killTimer?.cancel();
    this.#ending.resolve(this.#outcome);
  }
}
