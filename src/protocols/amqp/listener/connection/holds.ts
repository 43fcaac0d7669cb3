import { amqpLimits } from "../../model/amqp-limits.ts";
import type { Method } from "../codec/methods.ts";
import { shortened } from "../reply-codes.ts";

export interface HoldsOptions {
  /** Sends a method if the client understands it. */
  notify(method: Method<"connection.blocked" | "connection.unblocked">): void;
  released(): void;
}

/** The waits that pause the publishes of one connection. */
export class Holds {
  readonly #options: HoldsOptions;
  #count = 0;
  #heldMs = 0;
  #isBlocked = false;

  constructor(options: HoldsOptions) {
    this.#options = options;
  }

  get isHeld(): boolean {
    return this.#count > 0;
  }

  get isBlocked(): boolean {
    return this.#isBlocked;
  }

  add(until: Promise<unknown>, blockedReason: string | undefined): void {
    this.#count += 1;
    if (blockedReason !== undefined) this.#block(blockedReason);
    // The owner of the promise handles its failure.
    until.then(this.#release, this.#release);
  }

  inspect(elapsedMs: number): void {
    if (!this.isHeld) return;
    this.#heldMs += elapsedMs;
    if (this.#heldMs > amqpLimits.blockedAfterMs) this.#block("publishes wait for their queues or for a quota");
  }

  #block(reason: string): void {
    if (!this.#isBlocked) this.#options.notify({ kind: "connection.blocked", reason: shortened(reason) });
    this.#isBlocked = true;
  }

  readonly #release = (): void => {
    this.#count -= 1;
    if (this.isHeld) return;
    if (this.#isBlocked) this.#options.notify({ kind: "connection.unblocked" });
    this.#isBlocked = false;
    this.#heldMs = 0;
    this.#options.released();
  };
}
