import { Slots, withSlot } from "../../../../base/algorithms/slots.ts";
import { ownBuffer } from "../../../../base/own-buffer.ts";
import type { Clock } from "../../../../base/ports.ts";
import type { Lane } from "../../../../base/scheduler/scheduler.ts";
import { tierLimits } from "../tiers-port.ts";

const IDLE_MS = 10_000;

/**
 * Returns at least this many bytes, which are valid until the end of the transfer. A further call may return the same
 * bytes.
 */
export type TransferMemory = (bytes: number) => Buffer;

/**
 * Bounds the memory for whole objects, and uses it again: each new buffer of that size costs thousands of page faults
 * and a full garbage collection.
 */
export class Transfers {
  readonly #slots = new Slots(tierLimits.transfers);
  readonly #reads = new Slots(tierLimits.transfers - 1);
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #lane: Lane;
  #free: { readonly buffer: Buffer; readonly sinceMs: number }[] = [];

  constructor(clock: Pick<Clock, "monotonicMs">, lane: Lane) {
    this.#lane = lane;
    this.#clock = clock;
  }

  /** The memory of work that fails is not used again, because its request may still be under way. */
  run<Result>(work: (memory: TransferMemory) => Promise<Result>): Promise<Result> {
    return withSlot(this.#slots, async () => {
      await this.#lane.turn();
      let buffer: Buffer | undefined;
      const result = await work((bytes) => {
        buffer ??= this.#free.pop()?.buffer;
        if (buffer === undefined || buffer.length < bytes) buffer = ownBuffer(bytes);
        return buffer;
      });
      if (buffer !== undefined) this.#free.push({ buffer, sinceMs: this.#clock.monotonicMs() });
      return result;
    });
  }

  /** Like `run`, but leaves a slot to the uploads, because reads may hang while writes work. */
  read<Result>(work: (memory: TransferMemory) => Promise<Result>): Promise<Result> {
    return withSlot(this.#reads, () => this.run(work));
  }

  releaseIdle(): void {
    this.#free = this.#free.filter(({ sinceMs }) => this.#clock.monotonicMs() < sinceMs + IDLE_MS);
  }
}
