import { Fifo } from "../../base/algorithms/fifo.ts";
import { QuireError } from "../../base/errors.ts";
import type { Clock, Timer } from "../../base/ports.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import type { WaitingSend } from "./send-buffer.ts";

interface Entry {
  readonly send: WaitingSend;
  readonly bytes: number;
  /** Whether the send came after `bufferBytesMax` was reached. */
  readonly isExcess: boolean;
  /** Undefined while the validator runs. */
  outcome: { readonly error: QuireError | undefined } | undefined;
}

/**
 * Delays the sends of a topic while an asynchronous validator runs, and admits them in their order, although
 * validations end in any order. Records with a total size of `bufferBytesMax` can wait, and then `sendsWaitingMax`
 * further sends.
 */
export class ValidationQueue {
  readonly #topic: string;
  readonly #options: ClientOptions;
  readonly #clock: Clock;
  readonly #entries = new Fifo<Entry>();
  #bytes = 0;
  #excessSends = 0;
  /** Ends the wait for the oldest entry. */
  #timer: Timer | undefined;

  constructor(topic: string, options: ClientOptions, clock: Clock) {
    this.#topic = topic;
    this.#options = options;
    this.#clock = clock;
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  /** @param validation never rejects; undefined for a send that only waits for its turn */
  add(send: WaitingSend, bytes: number, validation: Promise<QuireError | undefined> | undefined): void {
    const { bufferBytesMax, sendsWaitingMax } = this.#options;
    const isExcess = this.#bytes >= bufferBytesMax;
    if (isExcess && this.#excessSends >= sendsWaitingMax) {
      const message = `${this.#bytes} bytes wait for the validator of topic ${this.#topic} (bufferBytesMax, sendsWaitingMax)`;
      return send.refuse(
        new QuireError("BUFFER_FULL", `${message}; await the promises that send returns, or use sendAll`),
      );
    }
    const entry: Entry = {
      send,
      bytes,
      isExcess,
      outcome: validation === undefined ? { error: undefined } : undefined,
    };
    this.#bytes += bytes;
    if (isExcess) this.#excessSends += 1;
    this.#entries.push(entry);
    void validation?.then((error) => this.#settle(entry, error));
    this.#advance();
  }

  /** Resolves when every send that waits now has been admitted or refused. */
  settled(): Promise<void> {
    return new Promise((resolve) => {
      this.#entries.push({
        send: { sentMs: 0, admit: resolve, refuse: () => resolve() },
        bytes: 0,
        isExcess: false,
        outcome: { error: undefined },
      });
      this.#advance();
    });
  }

  /** Refuses all waiting sends. */
  close(error: QuireError): void {
    for (let at = 0; at < this.#entries.size; at++) (this.#entries.at(at) as Entry).outcome = { error };
    this.#advance();
  }

  #settle(entry: Entry, error: QuireError | undefined): void {
    entry.outcome ??= { error };
    this.#advance();
  }

  #advance(): void {
    for (let entry = this.#entries.at(0); entry !== undefined; entry = this.#entries.at(0)) {
      if (entry.outcome === undefined) return this.#limitWait(entry);
      this.#timer?.cancel();
      this.#timer = undefined;
      this.#entries.shift();
      this.#bytes -= entry.bytes;
      if (entry.isExcess) this.#excessSends -= 1;
      if (entry.outcome.error === undefined) entry.send.admit();
      else entry.send.refuse(entry.outcome.error);
    }
  }

  #limitWait(entry: Entry): void {
    const { deliveryTimeoutMs } = this.#options;
    this.#timer ??= this.#clock.after(
      Math.max(1, entry.send.sentMs + deliveryTimeoutMs - this.#clock.monotonicMs()),
      () => {
        const message =
          `the validator of topic ${this.#topic} did not answer within ${deliveryTimeoutMs} ` +
          "ms (deliveryTimeoutMs); the record was not sent";
        this.#settle(entry, new QuireError("DEADLINE", message));
      },
    );
  }
}
