import type { Timer } from "../../src/base/ports.ts";
import { FakeClock } from "./fake-clock.ts";

const TICK_MS = 5;

/**
 * A clock for tests whose client and server share the process, and talk through real sockets. It moves by itself, but
 * by at most one tick in each turn of the event loop. A stall of the process therefore counts as one tick, and no time
 * limit can pass while the bytes that meet it are waiting to be read.
 *
 * The wall clock is the system's, because gRPC compares deadlines with it. A call with a short deadline can therefore
 * still fail in a stall, and be repeated. A test that counts such calls keeps the default limits, and passes them with
 * `stall`.
 */
export class TurnClock extends FakeClock {
  /** The factor by which a tick is longer than in real time. With 0, only `advance` and `stall` move the clock. */
  speed = 1;
  #ticker: NodeJS.Timeout | undefined;

  override wallMs(): number {
    return Date.now();
  }

  /** Waits for at least 1 ms, like `setTimeout`. */
  override after(delayMs: number, run: () => void): Timer {
    this.#tickWhileNeeded();
    return super.after(Math.max(1, delayMs), run);
  }

  override every(periodMs: number, run: () => void): Timer {
    this.#tickWhileNeeded();
    return super.every(periodMs, run);
  }

  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.after(delayMs, resolve));
  }

  /** Lets time pass 20 times as fast until `outcome` is settled. For a time limit that the test only waits for. */
  async hurry<T>(outcome: Promise<T>): Promise<T> {
    this.speed = 20;
    try {
      return await outcome;
    } finally {
      this.speed = 1;
    }
  }

  #tickWhileNeeded(): void {
    this.#ticker ??= setInterval(() => {
      this.advance(TICK_MS * this.speed);
      if (this.timers > 0) return;
      clearInterval(this.#ticker);
      this.#ticker = undefined;
    }, TICK_MS).unref();
  }
}
