import { KIB, MIB } from "../../../src/base/limits.ts";
import { WindowController } from "../../../src/client/produce/window-controller.ts";

export const BATCH_BYTES = 256 * KIB;
export const BYTES_MAX = 32 * MIB;
export const TARGET_MS = 70;

export interface Path {
  /** The rate of the bottleneck. */
  readonly bytesPerMs: number;
  /** The round trip without a queue. `chance` is a new random number from 0 to 1 for each batch. */
  readonly roundTripMs: (chance: number) => number;
  /** The factor by which a batch takes longer in the bottleneck. Default: 1. */
  readonly slowness?: (chance: number) => number;
  /** The rate at which the program has records. Default: no limit. */
  readonly offeredBytesPerMs?: number;
}

interface Flight {
  readonly sentMs: number;
  readonly loadBytes: number;
  readonly acknowledgedMs: number;
}

/** A sender that obeys a `WindowController`, and a queue that passes one batch after the other. */
export class Bottleneck {
  readonly controller = new WindowController({ targetMs: TARGET_MS, bytesMin: 2 * BATCH_BYTES, bytesMax: BYTES_MAX });
  /** Ordered by the time of the acknowledgement. */
  readonly #flights: Flight[] = [];
  #nowMs = 0;
  #busyUntilMs = 0;
  #offeredMs = 0;
  #isWaiting = false;
  #state = 1;

  /** Returns the acknowledged bytes as a fraction of what the path allows, and the median delay. */
  run(path: Path, forMs: number): { readonly used: number; readonly medianMs: number } {
    const delays: number[] = [];
    for (const endMs = this.#nowMs + forMs; this.#nowMs < endMs; this.#nowMs++) {
      for (
        let [first] = this.#flights;
        first !== undefined && first.acknowledgedMs <= this.#nowMs;
        [first] = this.#flights
      ) {
        this.#flights.shift();
        const delayMs = this.#nowMs - first.sentMs;
        delays.push(delayMs);
        this.controller.acknowledged(
          {
            bytes: BATCH_BYTES,
            loadBytes: first.loadBytes,
            delayMs,
            remainingBytes: this.#flights.length * BATCH_BYTES,
          },
          this.#nowMs,
        );
      }
      if (this.#flights.length * BATCH_BYTES < this.controller.refillBytes) this.#isWaiting = false;
      while (this.#offeredMs <= this.#nowMs && !this.#isWaiting) {
        this.#send(path);
        this.#isWaiting = this.#flights.length * BATCH_BYTES >= this.controller.bytes;
      }
    }
    const possibleBytes = Math.min(path.bytesPerMs, path.offeredBytesPerMs ?? Number.POSITIVE_INFINITY) * forMs;
    return {
      used: (delays.length * BATCH_BYTES) / possibleBytes,
      medianMs: delays.sort((a, b) => a - b)[delays.length >> 1] ?? 0,
    };
  }

  #send({ bytesPerMs, roundTripMs, slowness, offeredBytesPerMs }: Path): void {
    this.#offeredMs = offeredBytesPerMs === undefined ? this.#nowMs : this.#offeredMs + BATCH_BYTES / offeredBytesPerMs;
    this.#busyUntilMs =
      Math.max(this.#nowMs, this.#busyUntilMs) + (BATCH_BYTES / bytesPerMs) * (slowness?.(this.#chance()) ?? 1);
    const acknowledgedMs = this.#busyUntilMs + roundTripMs(this.#chance());
    const at = this.#flights.findLastIndex((flight) => flight.acknowledgedMs <= acknowledgedMs) + 1;
    this.#flights.splice(at, 0, {
      sentMs: this.#nowMs,
      loadBytes: (this.#flights.length + 1) * BATCH_BYTES,
      acknowledgedMs,
    });
  }

  /** The generator of Park and Miller. */
  #chance(): number {
    this.#state = (this.#state * 48_271) % 2_147_483_647;
    return this.#state / 2_147_483_647;
  }
}
