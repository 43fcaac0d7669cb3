import type * as grpc from "@grpc/grpc-js";
import { QuireError, toQuireError } from "../../base/errors.ts";
import { retryDelayMs } from "../../base/retry.ts";
import { openBidi } from "../../wire/call.ts";
import type {
  Init,
  SubscribeAdd,
  SubscribeBatches,
  SubscribeEnd,
  SubscribeRequest,
  SubscribeResponse,
  SubscribeStarted,
} from "../../wire/messages/messages.ts";
import { fetchService } from "../../wire/services.ts";
import { fromGrpcError } from "../../wire/status.ts";
import { KAFKA_COMPRESSIONS } from "../compression/body-decompressor.ts";
import type { Connections } from "../connection/connections.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import type { ClientPorts } from "../shared/client-ports.ts";

/**
 * The broker gets new credit in portions of at least this fraction of `readAheadBytes`. New credit after every batch
 * would cost too many messages.
 */
const GRANT_PART = 1 / 4;
const SILENCE_FACTOR_MAX = 8;

export interface SubscribeConnectionParts {
  readonly address: string;
  readonly connections: Connections;
  readonly ports: ClientPorts;
  /**
   * `readAheadBytes` limits the bytes that the broker has sent and that are not released yet. The broker may exceed
   * this limit by one batch.
   */
  readonly options: ClientOptions;
}

/** `Subscriber` is the type of the caller's object for one subscription. */
export interface SubscribeConnectionEvents<Subscriber> {
  /** Called when the stream is open. `subscribe` can then be called. */
  onOpen(): void;
  /** Called with received batches. Each batch uses credit until `release` is called for it. */
  onBatches(subscriber: Subscriber, batches: SubscribeBatches): void;
  onStarted(subscriber: Subscriber, started: SubscribeStarted): void;
  /** Called when the broker has ended a subscription. */
  onEnd(subscriber: Subscriber, end: SubscribeEnd): void;
  /**
   * Called when the stream could not be opened or has ended, which also ends its subscriptions. `open` can then be
   * called again.
   */
  onClosed(error: QuireError, subscribers: readonly Subscriber[]): void;
}

type Call = grpc.ClientDuplexStream<Init<SubscribeRequest>, SubscribeResponse>;

/**
 * Receives batches of many partitions from one broker through a `Subscribe` stream. Credit limits the number of bytes
 * that the broker sends.
 */
export class SubscribeConnection<Subscriber> {
  readonly address: string;
  readonly #parts: SubscribeConnectionParts;
  readonly #events: SubscribeConnectionEvents<Subscriber>;
  /** Keyed by subscription id. */
  readonly #subscribers = new Map<number, Subscriber>();
  #call: Call | undefined;
  #isOpening = false;
  #isClosed = false;
  #nextSubscriptionId = 1;
  #lastResponseMs = 0;
  /**
   * Multiplies `silenceMs`, and doubles after each silent stream. On a slow link, one message can take longer than
   * `silenceMs` in every attempt.
   */
  #silenceFactor = 1;
  #failuresInRow = 0;
  #resumeMs = 0;
  /** The number of the current call. Credit from batches of earlier calls is ignored. */
  #callNumber = 0;
  /**
   * The number of bytes that were released on the current call. `#grantedBytes` is the total that the broker may send
   * on it.
   */
  #releasedBytes = 0;
  #grantedBytes = 0;

  constructor(parts: SubscribeConnectionParts, events: SubscribeConnectionEvents<Subscriber>) {
    this.address = parts.address;
    this.#parts = parts;
    this.#events = events;
  }

  get isOpen(): boolean {
    return this.#call !== undefined;
  }

  /** Whether the last stream has broken, or could not be opened. */
  get hasFailed(): boolean {
    return this.#failuresInRow > 0;
  }

  get callNumber(): number {
    return this.#callNumber;
  }

  /**
   * Opens the stream if it is neither open nor being opened. `onOpen` or `onClosed` then reports the result. During the
   * pause after a failure, does nothing and returns the end of the pause in monotonic milliseconds. Otherwise, returns
   * infinity.
   */
  open(nowMs: number): number {
    if (this.#resumeMs > nowMs) return this.#resumeMs;
    if (!this.#isOpening && this.#call === undefined && !this.#isClosed) this.#connect();
    return Number.POSITIVE_INFINITY;
  }

  /** Subscribes to a partition and returns the id of the subscription. The stream must be open. */
  subscribe(subscriber: Subscriber, add: Init<Omit<SubscribeAdd, "subscriptionId" | "kafkaCompressions">>): number {
    const subscriptionId = this.#nextSubscriptionId++;
    this.#subscribers.set(subscriptionId, subscriber);
    this.#call?.write({ step: "add", add: { subscriptionId, ...add, kafkaCompressions: KAFKA_COMPRESSIONS } });
    return subscriptionId;
  }

  /** Asks the broker to end a subscription. The batches in transit and `onEnd` follow. */
  unsubscribe(subscriptionId: number): void {
    this.#call?.write({ step: "remove", remove: { subscriptionId } });
  }

  /** Drops all further messages of a subscription. */
  forget(subscriptionId: number): void {
    this.#subscribers.delete(subscriptionId);
  }

  /**
   * Returns credit to the broker for `bytes` that were received in call `callNumber`. Has no effect if that call has
   * ended.
   */
  release(bytes: number, callNumber: number): void {
    if (callNumber !== this.#callNumber) return;
    this.#releasedBytes += bytes;
    const { readAheadBytes } = this.#parts.options;
    if (this.#releasedBytes + readAheadBytes - this.#grantedBytes >= readAheadBytes * GRANT_PART) this.#grant();
  }

  /** Ends the stream if the broker has sent nothing for `silenceMs`. */
  checkSilence(nowMs: number): void {
    const call = this.#call;
    const silentMs = nowMs - this.#lastResponseMs;
    if (call === undefined || silentMs <= this.#silenceFactor * this.#parts.options.silenceMs) return;
    this.#silenceFactor = Math.min(2 * this.#silenceFactor, SILENCE_FACTOR_MAX);
    this.#lost(
      call,
      new QuireError("BROKER_UNREACHABLE", `broker at ${this.address} sent nothing for ${Math.round(silentMs)} ms`),
    );
  }

  /** Closes the connection permanently, without further events. */
  close(): void {
    this.#isClosed = true;
    const call = this.#call;
    this.#call = undefined;
    call?.cancel();
  }

  #connect(): void {
    this.#isOpening = true;
    this.#parts.connections.ready(this.address, "read").then(
      (client) => {
        this.#isOpening = false;
        if (!this.#isClosed) this.#begin(openBidi(client, fetchService.Subscribe));
      },
      (thrown: unknown) => {
        this.#isOpening = false;
        if (!this.#isClosed) this.#failed(toQuireError(thrown));
      },
    );
  }

  #begin(call: Call): void {
    const { clock } = this.#parts.ports;
    this.#call = call;
    this.#callNumber += 1;
    this.#releasedBytes = 0;
    this.#lastResponseMs = clock.monotonicMs();
    call.on("data", (response: SubscribeResponse) => {
      if (this.#call !== call) return;
      this.#lastResponseMs = clock.monotonicMs();
      this.#receive(response);
    });
    call.on("error", (error: grpc.ServiceError) => this.#lost(call, fromGrpcError(error)));
    call.on("end", () =>
      this.#lost(call, new QuireError("SHUTTING_DOWN", `broker at ${this.address} ended the subscribe stream`)),
    );
    this.#grant();
    this.#events.onOpen();
  }

  #receive(response: SubscribeResponse): void {
    switch (response.step) {
      case "batches": {
        this.#failuresInRow = 0;
        const subscriber = this.#subscribers.get(response.batches.subscriptionId);
        if (subscriber !== undefined) this.#events.onBatches(subscriber, response.batches);
        else for (const { body } of response.batches.batches) this.release(body.length, this.#callNumber);
        break;
      }
      case "started": {
        const subscriber = this.#subscribers.get(response.started.subscriptionId);
        if (subscriber === undefined) break;
        this.#failuresInRow = 0;
        this.#events.onStarted(subscriber, response.started);
        break;
      }
      case "end": {
        const subscriber = this.#subscribers.get(response.end.subscriptionId);
        if (subscriber === undefined) break;
        this.#subscribers.delete(response.end.subscriptionId);
        this.#events.onEnd(subscriber, response.end);
        break;
      }
      case "heartbeat":
        this.#silenceFactor = 1;
        break;
      default:
        // The client does not need CaughtUp messages. Unknown messages from later releases are ignored.
        break;
    }
  }

  #grant(): void {
    this.#grantedBytes = this.#releasedBytes + this.#parts.options.readAheadBytes;
    this.#call?.write({ step: "credit", credit: { totalBytes: this.#grantedBytes } });
  }

  #lost(call: Call, error: QuireError): void {
    if (this.#call !== call) return;
    this.#call = undefined;
    call.cancel();
    this.#failed(error);
  }

  /**
   * Ends all subscriptions and sets the pause before the next attempt. The first failure in a row causes no pause if
   * the stream had subscriptions.
   */
  #failed(error: QuireError): void {
    const { ports, options } = this.#parts;
    const subscribers = [...this.#subscribers.values()];
    this.#subscribers.clear();
    this.#failuresInRow += 1;
    const isFirst = this.#failuresInRow === 1 && subscribers.length > 0;
    this.#resumeMs =
      ports.clock.monotonicMs() + (isFirst ? 0 : retryDelayMs(this.#failuresInRow, options, ports.random));
    this.#events.onClosed(error, subscribers);
  }
}
