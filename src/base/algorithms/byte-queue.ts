import { Fifo } from "./fifo.ts";

/** A queue of bytes, which are not copied before they are taken. */
export class ByteQueue {
  readonly #parts = new Fifo<Buffer>();
  /** The bytes of the first part that are already taken. */
  #taken = 0;
  length = 0;

  push(bytes: Buffer): void {
    if (bytes.length > 0) this.#parts.push(bytes);
    this.length += bytes.length;
  }

  /** The queue must have that many bytes. */
  take(count: number): Buffer {
    const parts: Buffer[] = [];
    for (let missing = count; missing > 0;) {
      const first = this.#parts.at(0) as Buffer;
      const part =
        this.#taken === 0 && first.length <= missing ? first : first.subarray(this.#taken, this.#taken + missing);
      parts.push(part);
      missing -= part.length;
      this.#taken = (this.#taken + part.length) % first.length;
      if (this.#taken === 0) this.#parts.shift();
    }
    this.length -= count;
    return parts.length === 1 ? (parts[0] as Buffer) : Buffer.concat(parts, count);
  }
}
