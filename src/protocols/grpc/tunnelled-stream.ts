import type { QuireError } from "../../base/errors.js";
import { MIB } from "../../base/limits.js";
import type { BrokerStream, BrokerStreamEvents } from "../../wire/broker-streams.js";
import type { MessageObserver } from "./connections/tunnelled-subscriptions.js";
import { type BidiHandler, BidiStream, type ServerStream } from "./server-stream.js";

/** The limit on the bytes that wait for the client. */
const WAITING_BYTES_MAX = MIB;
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
  readonly observer?: MessageObserver | undefined;
}

/** Copies the messages between a client's stream and a stream to another broker. Each side is read only as fast as the other one accepts messages. */
export class TunnelledStream implements BidiHandler<unknown> {
  readonly #client: ServerStream<unknown>;
  readonly #broker: BrokerStream<unknown>;
  readonly #drains: boolean;
  readonly #observer: MessageObserver | undefined;
  #sending = 0;
  #shutdown: QuireError | undefined;

  constructor(client: ServerStream<unknown>, { open, drains, observer }: TunnelledStreamOptions) {
    this.#client = client;
    this.#drains = drains;
    this.#observer = observer;
    this.#broker = open({
      receive: ({ message, bytes }) => {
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
    this.#sending += 1;
    this.#readOrPause();
    this.#broker.send(message as never, () => {
      this.#sending -= 1;
      this.#readOrPause();
    });
  }

  writable(): void {
    this.#broker.read(true);
  }

  halfClosed(): void {
    if (this.#shutdown === undefined) this.#broker.halfClose();
  }

  shutdown(reason: QuireError): void {
    if (!this.#drains) return this.#client.fail(reason);
    this.#shutdown = reason;
    this.#broker.halfClose();
  }

  closed(): void {
    this.#broker.cancel();
  }

  #readOrPause(): void {
    if (this.#client instanceof BidiStream) this.#client.read(this.#sending < SENDING_MAX);
  }
}
