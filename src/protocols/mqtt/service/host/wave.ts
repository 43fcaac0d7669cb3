/** Keeps the publishers that await each acknowledgement in one write. */
import type { Fifo } from "../../../../base/algorithms/fifo.ts";
import type { Clock } from "../../../../base/ports.ts";
import { mqttLimits } from "../../model/mqtt-limits.ts";

export interface WaveRecord {
  readonly writer: object;
  readonly bytes: number;
  /** Whether its client gets an answer. */
  readonly isAnswered: boolean;
  /** Whether it was its client's first message after an answer, and came in time. The wave sets it. */
  isPrompt: boolean;
}

/** Fewer publishers are not worth a wait. */
const WAVE_PUBLISHERS_MIN = 8;
/** A write that has waited for an election must not cause a long wait. */
export const WAVE_MS_MAX = 25;
/** With this size, a write costs little more than its bytes. */
const WAVE_BYTES_MAX = mqttLimits.batchBytes / 2;

/**
 * The answers of a write bring the next messages of its publishers. If the next write began at once, they would miss
 * it: the publishers would form two groups that take turns, and each message would take two writes. The waitlist
 * therefore waits for the publishers that were prompt last time, at most for the duration of the last write.
 *
 * Only prompt messages wait. Any other one ends the wait, so a lone, slow or pipelining client is not delayed.
 */
export class Wave {
  readonly #clock: Clock;
  /** The publishers of the last write that have not returned yet, and whether the waitlist waits for each. */
  #answered = new Map<object, boolean>();
  #promptUntilMs = 0;
  #awaited = 0;
  #bytes = 0;
  #endWait: (() => void) | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Call it for each record that enters the waitlist. */
  add(record: WaveRecord): void {
    const wasAwaited = this.#answered.get(record.writer);
    if (wasAwaited !== undefined) {
      this.#answered.delete(record.writer);
      record.isPrompt = record.isAnswered && this.#clock.monotonicMs() <= this.#promptUntilMs;
    }
    if (wasAwaited === true) this.#awaited -= 1;
    if (this.#endWait !== undefined && (!this.#mayWait(record) || this.#awaited === 0)) this.#endWait();
  }

  /** Call it before the records of a write are answered. Returns the wait before the next write, if there is one. */
  after(written: readonly WaveRecord[], writeMs: number, waiting: Fifo<WaveRecord>): Promise<void> | undefined {
    const waitMs = Math.min(writeMs, WAVE_MS_MAX);
    this.#answered = new Map();
    for (const { writer, isPrompt } of written) this.#answered.set(writer, isPrompt);
    this.#promptUntilMs = this.#clock.monotonicMs() + waitMs;
    this.#awaited = 0;
    for (const isAwaited of this.#answered.values()) if (isAwaited) this.#awaited += 1;
    if (this.#awaited + waiting.size < WAVE_PUBLISHERS_MIN || this.#awaited === 0) return undefined;
    this.#bytes = 0;
    for (let at = 0; at < waiting.size; at++) if (!this.#mayWait(waiting.at(at) as WaveRecord)) return undefined;
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        this.#endWait = undefined;
        // The other messages of this turn still join.
        this.#clock.soon(resolve);
      };
      const timer = this.#clock.after(waitMs, end);
      this.#endWait = end;
    });
  }

  #mayWait({ isPrompt, bytes }: WaveRecord): boolean {
    this.#bytes += bytes;
    return isPrompt && this.#bytes < WAVE_BYTES_MAX;
  }
}
