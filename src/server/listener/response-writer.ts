import { Fifo } from "../../base/algorithms/fifo.ts";
import { KIB } from "../../base/limits.ts";
import type { ByteSocket } from "./socket-port.ts";

/** Larger than the high-water mark of a socket, so `drain` follows each full step. */
const STEP_BYTES = 256 * KIB;

/**
 * Passes responses to a socket in steps, without a copy. A socket reports nothing until all its bytes are sent, so a
 * client that reads a large response slowly would otherwise look like one that reads nothing.
 */
export class ResponseWriter {
  readonly #socket: ByteSocket;
  readonly #parts = new Fifo<Buffer>();
  /** The position of the first waiting byte in the oldest part. */
  #at = 0;
  #waitingBytes = 0;
  #isCorked = false;

  constructor(socket: ByteSocket) {
    this.#socket = socket;
  }

  /** The bytes that the socket does not have yet. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /** @param isLast whether no other response can follow in this turn. A single part then leaves at once */
  write(parts: readonly Buffer[], isLast = false): void {
    const only = isLast && parts.length === 1 && this.#waitingBytes === 0 ? parts[0] : undefined;
    if (only !== undefined && only.length <= STEP_BYTES && this.#socket.writable && this.#socket.writableLength === 0) {
      this.#socket.write(only);
      return;
    }
    for (const part of parts) {
      this.#parts.push(part);
      this.#waitingBytes += part.length;
    }
    this.step();
  }

  /** Call it when the socket has drained. */
  step(): void {
    const socket = this.#socket;
    for (
      let part = this.#parts.at(0);
      part !== undefined && socket.writable && socket.writableLength < STEP_BYTES;
      part = this.#parts.at(0)
    ) {
      const piece = part.length <= STEP_BYTES ? part : part.subarray(this.#at, this.#at + STEP_BYTES);
      this.#cork();
      socket.write(piece);
      this.#waitingBytes -= piece.length;
      this.#at += piece.length;
      if (this.#at < part.length) continue;
      this.#parts.shift();
      this.#at = 0;
    }
  }

  /** The responses of one turn leave with one system call. */
  #cork(): void {
    if (this.#isCorked) return;
    this.#isCorked = true;
    this.#socket.cork();
    process.nextTick(this.#uncork);
  }

  readonly #uncork = (): void => {
    this.#isCorked = false;
    this.#socket.uncork();
  };
}
