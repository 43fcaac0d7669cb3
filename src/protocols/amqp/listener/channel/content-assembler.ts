import { amqpLimits } from "../../model/amqp-limits.ts";
import { readBodySize } from "../codec/content-header.ts";
import { type Frame, FrameType } from "../codec/frames.ts";
import type { Method } from "../codec/methods.ts";
import type { InputMemory } from "../connection/input-memory.ts";
import { AmqpException } from "../reply-codes.ts";

/**
 * A publish with its content. The properties are decoded when it runs, because a decoded table can need fifty times the
 * memory.
 */
export interface Publish {
  readonly kind: "publish";
  readonly method: Method<"basic.publish">;
  readonly header: Buffer;
  readonly body: Buffer;
}

export interface OversizedPublish {
  readonly kind: "oversized";
  readonly bodySize: number;
}

const NO_BYTES: Buffer = Buffer.alloc(0);

/** Joins the frames of one channel's publishes. A body in one frame is not copied. */
export class ContentAssembler {
  readonly #memory: InputMemory;
  #method: Method<"basic.publish"> | undefined;
  #header: Buffer | undefined;
  #isHeaderCopied = false;
  #bodySize = 0;
  /** Grows with the bytes that have arrived. */
  #body = NO_BYTES;
  #filled = 0;
  #countedBytes = 0;

  constructor(memory: InputMemory) {
    this.#memory = memory;
  }

  /** @throws AmqpException if a publish lacks frames */
  expectMethod(): void {
    if (this.#method !== undefined) throw this.#unexpected("a method");
  }

  begin(method: Method<"basic.publish">): void {
    this.#method = method;
  }

  /** Takes a header or a body frame. @throws AmqpException */
  add({ type, bytes, start, end }: Frame): Publish | OversizedPublish | undefined {
    const isHeader = type === FrameType.header;
    if (this.#method === undefined || isHeader !== (this.#header === undefined))
      throw this.#unexpected(isHeader ? "a content header" : "a content body");
    const payload = bytes.subarray(start, end);
    if (!isHeader) return this.#addBody(payload);
    this.#header = payload;
    this.#bodySize = readBodySize(payload);
    if (this.#bodySize > amqpLimits.bodyBytes) return { kind: "oversized", bodySize: this.#bodySize };
    return this.#bodySize === 0 ? this.#complete(NO_BYTES) : undefined;
  }

  /** Releases the read buffer, which the header of an incomplete message would keep in memory. */
  detach(): void {
    if (this.#header === undefined || this.#isHeaderCopied) return;
    this.#header = Buffer.from(this.#header);
    this.#isHeaderCopied = true;
    this.#count(this.#header.length);
  }

  reset(): void {
    this.#count(-this.#countedBytes);
    this.#method = this.#header = undefined;
    this.#isHeaderCopied = false;
    this.#body = NO_BYTES;
    this.#filled = 0;
  }

  #addBody(piece: Buffer): Publish | undefined {
    const size = this.#bodySize;
    const filled = this.#filled + piece.length;
    if (filled > size)
      throw new AmqpException("FRAME_ERROR", `a body has more than the ${size} bytes that its header declares`);
    if (piece.length === size) return this.#complete(piece);
    if (filled > this.#body.length) {
      const larger = Buffer.allocUnsafe(Math.min(size, Math.max(filled, 2 * this.#body.length)));
      this.#body.copy(larger, 0, 0, this.#filled);
      this.#count(larger.length - this.#body.length);
      this.#body = larger;
    }
    this.#body.set(piece, this.#filled);
    this.#filled = filled;
    return filled === size ? this.#complete(this.#body) : undefined;
  }

  #complete(body: Buffer): Publish {
    const publish: Publish = {
      kind: "publish",
      method: this.#method as Method<"basic.publish">,
      header: this.#header as Buffer,
      body,
    };
    this.reset();
    return publish;
  }

  #count(bytes: number): void {
    this.#countedBytes += bytes;
    this.#memory.incompleteBytes += bytes;
  }

  #unexpected(found: string): AmqpException {
    const content = this.#header === undefined ? "content header for class 60" : "content body";
    return new AmqpException(
      "UNEXPECTED_FRAME",
      `expected ${this.#method === undefined ? "method frame" : content}, got ${found} instead`,
    );
  }
}
