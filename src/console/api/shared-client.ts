import type { Clock, Timer } from "../../base/ports.ts";
import type { Quire } from "../../client/index.ts";

const IDLE_MS_DEFAULT = 600_000;

/**
 * One client for all requests with the same credentials. It connects at the first request, and again after it was idle
 * or could not connect.
 */
export class SharedClient {
  readonly #connect: () => Promise<Quire>;
  readonly #clock: Clock;
  readonly #idleMs: number;
  #quire: Promise<Quire> | undefined;
  #users = 0;
  #idle: Timer | undefined;

  /** @param idleMs the time without a request after which the client disconnects from the cluster */
  constructor(connect: () => Promise<Quire>, clock: Clock, idleMs = IDLE_MS_DEFAULT) {
    this.#connect = connect;
    this.#clock = clock;
    this.#idleMs = idleMs;
  }

  /**
   * Calls `run` with the client, which stays connected until the promise of `run` is settled.
   *
   * @throws QuireError if the cluster does not answer
   */
  async use<Result>(run: (quire: Quire) => Promise<Result>): Promise<Result> {
    this.#idle?.cancel();
    this.#users += 1;
    try {
      return await run(await this.#connected());
    } finally {
      this.#users -= 1;
      if (this.#users === 0 && this.#quire !== undefined)
        this.#idle = this.#clock.after(this.#idleMs, () => void this.close());
    }
  }

  async close(): Promise<void> {
    this.#idle?.cancel();
    const quire = this.#quire;
    this.#quire = undefined;
    await quire?.then(
      (connected) => connected.close({ timeoutMs: 0 }),
      () => {},
    );
  }

  #connected(): Promise<Quire> {
    if (this.#quire !== undefined) return this.#quire;
    const connecting = this.#connect();
    this.#quire = connecting;
    connecting.catch(() => {
      if (this.#quire === connecting) this.#quire = undefined;
    });
    return connecting;
  }
}
