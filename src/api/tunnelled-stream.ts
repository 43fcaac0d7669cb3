import type { QuireError } from "../base/errors.ts";
import { KIB } from "../base/limits.ts";
import { type BidiHandler, BidiStream, type ServerStream } from "../server/listener/grpc/server-stream.ts";
import type { BrokerStream, BrokerStreamEvents } from "../wire/broker-streams.ts";
import type { MessageObserver } from "./connections/tunnelled-subscriptions.ts";

/** The limit on the bytes that wait for the client. It is small, because each of thousands of streams may reach it. */
const WAITING_BYTES_MAX = 64 * KIB;
/** The limit on the messages that wait for the other broker. */
const SENDING_MAX = 4;

/** A response with the size that it had on the wire. */
export interface Sized {
  readonly message: unknown;
  readonly bytes: number;
}

export interface TunnelledStreamOptions {
  readonly open: (events: BrokerStreamEvents<Sized>) => BrokerStream<unknown>;
  /** Whether the other broker ends the stream soon after a half close, with the outcomes of all requests. */
  readonly drains: boolean;
  /** Whether a request is so large that no further one is read until the other broker has accepted it. */
  readonly isLarge?: ((request: unknown) => boolean) | undefined;
  /**
   * The last message to the other broker if the client has gone. Without it, that broker cannot distinguish the end of
   * the client from the end of this broker.
   */
  readonly clientLost?: unknown;
  readonly observer?: MessageObserver | undefined;
}

/**
 * Copies the messages between a client's stream and a stream to another broker. Each side is read only as fast as the
 * other one accepts messages.
 */
export class TunnelledStream implements BidiHandler<unknown> {
  readonly #client: ServerStream<unknown>;
  readonly #broker: BrokerStream<unknown>;
  readonly #drains: boolean;
  readonly #isLarge: TunnelledStreamOptions["isLarge"];
  readonly #clientLost: unknown;
  readonly #observer: MessageObserver | undefined;
  #sending = 0;
  #shutdown: QuireError | undefined;

  constructor(client: ServerStream<unknown>, { open, drains, isLarge, clientLost, observer }: TunnelledStreamOptions) {
    this.#client = client;
    this.#drains = drains;
    this.#isLarge = isLarge;
    this.#clientLost = clientLost;
    this.#observer = observer;
    this.#broker = open({
      receive: ({ message, bytes }) => {
        if (client.hasEnded) return;
        observer?.response?.(message);
        client.write(message, bytes);
        if (!client.writable) this.#broker.read(false);
      },
      ended: (error = this.#shutdown) => (error === undefined ? client.end() : client.fail(error)),
    });
    client.serve(this, WAITING_BYTES_MAX);
    client.acknowledge();
  }

  receive(message: unknown): void {
    if (this.#shutdown !== undefined) return;
    this.#observer?.request(message);
    const weight = this.#isLarge?.(message) === true ? SENDING_MAX : 1;
    this.#sending += weight;
    this.#readOrPause();
    this.#broker.send(message as never, () => {
      this.#sending -= weight;
      this.#readOrPause();
    });
  }

  writable(): void {
    this.#broker.read(true);
  }

  halfClosed(): void {
    if (this.#shutdown === undefined) this.#endRequests();
  }

  shutdown(reason: QuireError): void {
    this.#shutdown = reason;
    if (this.#drains) this.#broker.halfClose();
    else this.#client.fail(reason);
  }

  closed(): void {
    if (this.#clientLost === undefined || this.#shutdown !== undefined) return this.#broker.cancel();
    // A cancellation would discard the last message. The other broker ends the stream after its answers.
    this.#endRequests();
    this.#broker.read(true);
  }

  #endRequests(): void {
    if (this.#clientLost !== undefined) this.#broker.send(this.#clientLost as never);
    this.#broker.halfClose();
  }

  #readOrPause(): void {
    if (this.#client instanceof BidiStream) this.#client.read(this.#sending < SENDING_MAX);
  }
}
