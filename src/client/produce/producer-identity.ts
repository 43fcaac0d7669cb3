import { type QuireError, toQuireError } from "../../base/errors.ts";
import { isAtLimit } from "../../base/retry.ts";
import { produceService } from "../../wire/services.ts";
import type { Calls } from "../connection/calls.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import type { ProducerEpochs } from "./sequence-counter.ts";

export interface ProducerIdentityEvents {
  /** Called when the producer id and its epochs are known. */
  onKnown(): void;
  /** Called when the cluster permanently refuses to assign a producer id to this client. */
  onRefused(error: QuireError): void;
}

/**
 * Requests a producer id and its epochs from the cluster: before the first record is sent, and again after all epochs
 * have been used.
 */
export class ProducerIdentity {
  readonly #calls: Calls;
  /** Empty for a producer without a name. */
  readonly #name: string;
  readonly #timeoutMs: number;
  readonly #events: ProducerIdentityEvents;
  #epochs: ProducerEpochs | undefined;
  #error: QuireError | undefined;
  #requesting: Promise<void> | undefined;

  constructor(
    calls: Calls,
    { producer, requestTimeoutMs, deliveryTimeoutMs }: ClientOptions,
    events: ProducerIdentityEvents,
  ) {
    this.#calls = calls;
    this.#name = producer;
    // The request times out before the sends that wait for it, so that the errors of these sends can name the error of
    // the request.
    this.#timeoutMs = Math.min(requestTimeoutMs, deliveryTimeoutMs / 2);
    this.#events = events;
  }

  /**
   * The error of the last completed request for a producer id. Undefined if that request succeeded, or if none has
   * ended yet.
   */
  get error(): QuireError | undefined {
    return this.#error;
  }

  /** Returns the producer id and its epochs. While they are unknown, returns undefined and requests them. */
  epochs(): ProducerEpochs | undefined {
    if (this.#epochs === undefined) void this.#requestOnce();
    return this.#epochs;
  }

  /** Like `epochs`, but waits for one request. @throws QuireError the error of this request */
  async known(): Promise<ProducerEpochs> {
    if (this.#epochs === undefined) await this.#requestOnce();
    if (this.#epochs === undefined) throw this.#error;
    return this.#epochs;
  }

  /** Requests new epochs after all of `epochs` have been used. */
  renew(epochs: ProducerEpochs): void {
    if (this.#epochs === epochs) this.#epochs = undefined;
    this.epochs();
  }

  #requestOnce(): Promise<void> {
    this.#requesting ??= this.#request();
    return this.#requesting;
  }

  async #request(): Promise<void> {
    try {
      // A retry may get a second id. This is harmless, because nothing was written with the first one.
      const { producerId, epoch, epochs } = await this.#calls.call(
        produceService.InitProducer,
        { name: this.#name },
        { timeoutMs: this.#timeoutMs },
      );
      this.#epochs = { producerId, firstEpoch: epoch, lastEpoch: epoch + epochs - 1 };
      this.#error = undefined;
      this.#events.onKnown();
    } catch (thrown) {
      this.#error = toQuireError(thrown);
      if (this.#error.retry === "never" || isAtLimit(this.#error)) this.#events.onRefused(this.#error);
    } finally {
      this.#requesting = undefined;
    }
  }
}
