import type { Clock } from "../../../base/ports.ts";
import { isStoreError } from "../tiers/state/is-store-error.ts";

/** Ends a read whose entries are on their way from the object store. */
export const STORE_PENDING = new Error("the read waits for the object store");

/** A failure is reported after this time. Kafka consumers retry without a pause, and each attempt costs a request. */
const FAILURE_PAUSE_MS = 500;

/**
 * Lets a cursor return while the object store answers, so that the other partitions of its client go on. The next read
 * finds the entries in the cache.
 */
export class StoreWait {
  isPending = false;
  readonly #clock: Clock;
  readonly #ended: () => void;
  #outcome: "loaded" | Error | undefined;
  #waits = 0;

  constructor(clock: Clock, ended: () => void) {
    this.#clock = clock;
    this.#ended = ended;
  }

  /** Forgets the wait, because the cursor has moved. */
  reset(): void {
    this.#waits += 1;
    this.#outcome = undefined;
    this.isPending = false;
  }

  /** @throws STORE_PENDING; the error with which the last wait has ended */
  async unlessSlow<Result>(read: () => Promise<Result>): Promise<Result> {
    if (this.isPending) throw STORE_PENDING;
    const outcome = this.#outcome;
    this.reset();
    if (outcome instanceof Error) throw outcome;
    const reading = read();
    const waits = this.#waits;
    // If the cache has evicted the entries already, another wait could end the same way.
    if (outcome === "loaded") return await reading;
    const answer = reading.catch((thrown: unknown) => (isStoreError(thrown) ? STORE_PENDING : undefined));
    const result = await Promise.race([
      answer,
      new Promise<Error>((resolve) => this.#clock.soon(() => resolve(STORE_PENDING))),
    ]);
    if (result !== STORE_PENDING || waits !== this.#waits) return await reading;
    const end = (ended: "loaded" | Error): void => {
      if (waits !== this.#waits) return;
      this.#outcome = ended;
      this.isPending = false;
      this.#ended();
    };
    this.isPending = true;
    // In a later turn, so that the caller has seen `isPending`.
    reading.then(
      () => this.#clock.soon(() => end("loaded")),
      (error: Error) => this.#clock.after(isStoreError(error) ? FAILURE_PAUSE_MS : 0, () => end(error)),
    );
    throw STORE_PENDING;
  }
}
