import { Fifo } from "../../../../base/algorithms/fifo.ts";
import { AmqpException } from "../reply-codes.ts";
import { FRAME_END, FRAME_HEAD_BYTES, FRAME_OVERHEAD_BYTES, type Frame } from "./frames.ts";

const NO_BYTES: Buffer = Buffer.alloc(0);

/**
 * Cuts the bytes of a socket into frames. Only a frame that spans chunks is copied. No buffer is reused, because
 * messages keep slices of them. A message that runs at once is such a slice, and one that waits is copied.
 */
export class FrameReader {
  /**
   * Like RabbitMQ, the reader accepts a payload of the whole negotiated size, because some clients forget the overhead.
   */
  payloadBytesMax: number;
  readonly #chunks = new Fifo<Buffer>();
  #chunk = NO_BYTES;
  #at = 0;
  #unreadBytes = 0;
  /** Collects bytes that span chunks. A list of the chunks would cost far more memory if they arrive byte by byte. */
  #spanning: Buffer | undefined;
  #filled = 0;
  #isBroken = false;

  constructor(payloadBytesMax: number) {
    this.payloadBytesMax = payloadBytesMax;
  }

  /** The bytes that `next` has not looked at. */
  get unreadBytes(): number {
    return this.#unreadBytes;
  }

  /** Whether the reader has lost the boundaries of the frames. It then drops all bytes. */
  get isBroken(): boolean {
    return this.#isBroken;
  }

  add(chunk: Buffer): void {
    if (this.#isBroken) return;
    this.#chunks.push(chunk);
    this.#unreadBytes += chunk.length;
  }

  /** Returns bytes that are not a frame, or undefined until all have arrived. */
  take(count: number): Buffer | undefined {
    const bytes = this.#collect(count);
    if (bytes !== undefined) this.#spanning = undefined;
    return bytes;
  }

  /** Returns undefined until a frame is complete. @throws AmqpException */
  next(): Frame | undefined {
    if (this.#spanning === undefined) {
      if (!this.#hasBytes()) return undefined;
      const start = this.#at;
      const left = this.#chunk.length - start;
      const size = left < FRAME_HEAD_BYTES ? Number.POSITIVE_INFINITY : this.#sizeAt(this.#chunk, start);
      if (size <= left) {
        this.#skip(size);
        return this.#frameAt(this.#chunk, start, size);
      }
    }
    const head = this.#collect(FRAME_HEAD_BYTES);
    const bytes = head && this.take(this.#sizeAt(head, 0));
    return bytes && this.#frameAt(bytes, 0, bytes.length);
  }

  discard(): void {
    this.#isBroken = true;
    this.#chunks.clear();
    this.#chunk = NO_BYTES;
    this.#spanning = undefined;
    this.#at = this.#unreadBytes = 0;
  }

  #hasBytes(): boolean {
    while (this.#at === this.#chunk.length) {
      this.#at = 0;
      this.#chunk = this.#chunks.shift() ?? NO_BYTES;
      if (this.#chunk === NO_BYTES) return false;
    }
    return true;
  }

  #skip(count: number): void {
    this.#at += count;
    this.#unreadBytes -= count;
  }

  /** Returns `#spanning` once it has at least `count` bytes. */
  #collect(count: number): Buffer | undefined {
    let bytes = this.#spanning;
    if (bytes === undefined || bytes.length < count) {
      const larger = Buffer.allocUnsafe(count);
      this.#filled = bytes?.copy(larger, 0, 0, this.#filled) ?? 0;
      bytes = this.#spanning = larger;
    }
    while (this.#filled < count && this.#hasBytes()) {
      const copied = this.#chunk.copy(bytes, this.#filled, this.#at);
      this.#filled += copied;
      this.#skip(copied);
    }
    return this.#filled < count ? undefined : bytes;
  }

  #sizeAt(bytes: Buffer, start: number): number {
    const size = bytes.readUInt32BE(start + 3);
    if (size > this.payloadBytesMax)
      throw this.#broken(`a frame has ${size} bytes; the limit is ${this.payloadBytesMax} (frame_max)`);
    return size + FRAME_OVERHEAD_BYTES;
  }

  #frameAt(bytes: Buffer, start: number, size: number): Frame {
    const end = start + size - 1;
    if (bytes[end] !== FRAME_END)
      throw this.#broken(`a frame ends with the byte ${bytes[end]} instead of ${FRAME_END}`);
    return {
      type: bytes[start] as number,
      channel: bytes.readUInt16BE(start + 1),
      bytes,
      start: start + FRAME_HEAD_BYTES,
      end,
    };
  }

  #broken(problem: string): AmqpException {
    this.discard();
    return new AmqpException("FRAME_ERROR", problem);
  }
}
