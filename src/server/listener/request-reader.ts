import { Fifo } from "../../base/algorithms/fifo.ts";
import { SMALL_REQUEST_BYTES } from "./listener-limits.ts";
import type { RequestBudget } from "./request-budget.ts";

const LENGTH_BYTES = 4;
const HEAD_BYTES = 2;

export interface RequestReaderOptions {
  readonly budget: Pick<RequestBudget, "take" | "cancel" | "release">;
  /**
   * Throws if a request of this length is not accepted. Gets every length that is not that of a small request, before
   * any memory is allocated.
   *
   * @param head the first two bytes of the request, such as Kafka's API key
   */
  checkLength(length: number, head: number): void;
  /** Called when memory has become free for a request that `next` could not read. */
  resume(): void;
}

/**
 * Cuts the bytes of a connection into requests that each follow their length of four bytes. A request inside one chunk
 * is a slice of it, and any other is copied once, apart from the bytes that were read into its `room`.
 */
export class RequestReader {
  readonly #options: RequestReaderOptions;
  readonly #chunks = new Fifo<Buffer>();
  /** The position of the first unread byte in the oldest chunk. */
  #at = 0;
  #unreadBytes = 0;
  /** The length of the request that is being read; −1 between requests. */
  #length = -1;
  #isWaiting = false;
  #partial: Buffer | undefined;
  #filled = 0;

  constructor(options: RequestReaderOptions) {
    this.#options = options;
  }

  get unreadBytes(): number {
    return this.#unreadBytes;
  }

  get isWaitingForMemory(): boolean {
    return this.#isWaiting;
  }

  /** Whether a request has its memory, and lacks bytes. */
  get isIncomplete(): boolean {
    return this.#length >= 0 && !this.#isWaiting;
  }

  /**
   * Returns the memory in which the next bytes of the connection belong, if a request is partly read. The caller may
   * read into its beginning, and then passes that part to `add`.
   */
  room(): Buffer | undefined {
    const request = this.#partial;
    if (request === undefined || this.#unreadBytes > 0 || this.#filled === request.length) return undefined;
    return request.subarray(this.#filled);
  }

  add(chunk: Buffer): void {
    const request = this.#partial;
    if (
      request?.buffer === chunk.buffer &&
      chunk.byteOffset === request.byteOffset + this.#filled &&
      this.#filled < request.length
    ) {
      this.#filled += chunk.length;
      return;
    }
    this.#chunks.push(chunk);
    this.#unreadBytes += chunk.length;
  }

  /**
   * Returns the next request without its length, if it is complete. The caller releases the length of the request to
   * the budget.
   */
  next(): Buffer | undefined {
    if (this.#length < 0 && !this.#readLength()) return undefined;
    if (this.#isWaiting) return undefined;
    const length = this.#length;
    const first = this.#chunks.at(0);
    if (this.#partial === undefined && first !== undefined && first.length - this.#at >= length) {
      const request = first.subarray(this.#at, this.#at + length);
      this.#skip(length);
      this.#length = -1;
      return request;
    }
    if (first === undefined && this.#filled < length) return undefined;
    this.#partial ??= Buffer.allocUnsafe(length);
    const request = this.#partial;
    for (let chunk = first; chunk !== undefined && this.#filled < length; chunk = this.#chunks.at(0)) {
      const copied = chunk.copy(request, this.#filled, this.#at);
      this.#filled += copied;
      this.#skip(copied);
    }
    if (this.#filled < length) return undefined;
    this.#partial = undefined;
    this.#filled = 0;
    this.#length = -1;
    return request;
  }

  /** Returns the request that `next` will return, if it is small and complete. Takes no memory from the budget. */
  peekSmall(): Buffer | undefined {
    if (this.#length >= 0 || this.#unreadBytes < LENGTH_BYTES) return undefined;
    const length = this.#peek(LENGTH_BYTES).readInt32BE(this.#at);
    const bytes = LENGTH_BYTES + length;
    if (length < 0 || length > SMALL_REQUEST_BYTES || bytes > this.#unreadBytes) return undefined;
    return this.#peek(bytes).subarray(this.#at + LENGTH_BYTES, this.#at + bytes);
  }

  /** Forgets all bytes, and returns the memory of an incomplete request. */
  discard(): void {
    const { budget } = this.#options;
    const length = this.#length;
    const wasWaiting = this.#isWaiting;
    this.#chunks.clear();
    this.#at = this.#unreadBytes = this.#filled = 0;
    this.#partial = undefined;
    this.#length = -1;
    this.#isWaiting = false;
    if (wasWaiting) budget.cancel(this.#granted);
    else if (length >= 0) budget.release(length);
  }

  #readLength(): boolean {
    if (this.#unreadBytes < LENGTH_BYTES) return false;
    const length = this.#peek(LENGTH_BYTES).readInt32BE(this.#at);
    if (length < 0 || length > SMALL_REQUEST_BYTES) {
      if (this.#unreadBytes < LENGTH_BYTES + HEAD_BYTES) return false;
      const head = this.#peek(LENGTH_BYTES + HEAD_BYTES).readInt16BE(this.#at + LENGTH_BYTES);
      this.#options.checkLength(length, head);
    }
    this.#skip(LENGTH_BYTES);
    this.#length = length;
    this.#isWaiting = !this.#options.budget.take(length, this.#granted);
    return true;
  }

  readonly #granted = (): void => {
    this.#isWaiting = false;
    this.#options.resume();
  };

  /** Returns the oldest chunk, which then has `bytes` at `#at`. It may change `#at`. */
  #peek(bytes: number): Buffer {
    const first = this.#chunks.at(0) as Buffer;
    if (first.length - this.#at >= bytes) return first;
    const all = Array.from({ length: this.#chunks.size }, (_, at) =>
      (this.#chunks.shift() as Buffer).subarray(at === 0 ? this.#at : 0),
    );
    const head = Buffer.concat(all, bytes);
    this.#chunks.push(head);
    let skipped = bytes;
    for (const chunk of all) {
      if (chunk.length > skipped) this.#chunks.push(chunk.subarray(skipped));
      skipped = Math.max(0, skipped - chunk.length);
    }
    this.#at = 0;
    return head;
  }

  /** Moves on within the oldest chunk. */
  #skip(bytes: number): void {
    this.#at += bytes;
    this.#unreadBytes -= bytes;
    if (this.#at < (this.#chunks.at(0)?.length ?? 0)) return;
    this.#chunks.shift();
    this.#at = 0;
  }
}
