import { amqpLimits } from "../../model/amqp-limits.ts";
import { decodedBytes } from "../../model/table-codec.ts";
import type { RoutedMessage } from "../../service/publish.ts";

/** An estimate of the objects that take one message to one queue. */
const COPY_BYTES = 200;

/**
 * Bounds the memory of a connection's messages that wait for their queues. The queues bound only the encoded bytes,
 * which can be far fewer: headers are decoded, a message can have thousands of copies, and a small body keeps its whole
 * read buffer.
 */
export class UnconfirmedMemory {
  readonly #hold: (until: Promise<void>) => void;
  readonly #counted = new WeakSet<ArrayBufferLike>();
  #bytes = 0;
  #release: (() => void) | undefined;

  /** @param hold pauses the publishes of the connection */
  constructor(hold: (until: Promise<void>) => void) {
    this.#hold = hold;
  }

  /** Returns the bytes to pass to `remove`. */
  add({ message: { body, properties, copies }, queues }: RoutedMessage): number {
    const isCounted = this.#counted.has(body.buffer);
    if (!isCounted) this.#counted.add(body.buffer);
    const bytes =
      (isCounted ? 0 : body.buffer.byteLength) +
      decodedBytes(properties.headers) +
      decodedBytes(copies) +
      queues.length * COPY_BYTES;
    this.#bytes += bytes;
    if (this.#bytes > amqpLimits.unconfirmedBytes && this.#release === undefined)
      this.#hold(new Promise((resolve) => (this.#release = resolve)));
    return bytes;
  }

  remove(bytes: number): void {
    this.#bytes -= bytes;
    if (this.#bytes > amqpLimits.unconfirmedBytes) return;
    this.#release?.();
    this.#release = undefined;
  }
}
