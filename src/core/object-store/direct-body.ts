/**
 * Lets a socket read the body of an answer straight into the caller's memory. `node:http` would pass it through two new
 * buffers for every 64 KiB, at five times the CPU time. It still keeps the connections, and parses and checks the head.
 */

import type { OnReadOpts, Socket } from "node:net";
import { KIB } from "../../base/limits.ts";
import { ownBuffer } from "../../base/own-buffer.ts";

const HEAD_END = "\r\n\r\n";
/** The limit of Node's parser. */
const HEAD_BYTES_MAX = 16 * KIB;
const CONTENT_LENGTH = /\r\ncontent-length: *(\d{1,10}) *(?=\r\n)/i;

/** All sockets share this memory, because the bytes of each read are copied at once. */
const SCRATCH = ownBuffer(64 * KIB);
const expected = new WeakMap<Socket, DirectBody>();

/**
 * Stands between a socket and the HTTP parser for one answer. If the answer is a success whose announced length fits,
 * the parser gets its head after the whole body has arrived, and with a length of 0. Any other answer passes unchanged.
 */
export class DirectBody {
  /** The body, once it is complete. Undefined for an answer that has passed. */
  content: Buffer | undefined;
  /** The bytes of the body that have arrived. */
  bytes = 0;
  readonly #into: Buffer;
  #head = Buffer.alloc(0);
  #body: Buffer | undefined;

  constructor(into: Buffer) {
    this.#into = into;
  }

  /** The place for the next read, while the body arrives. It ends with the body. */
  get room(): Buffer | undefined {
    return this.content === undefined ? this.#body?.subarray(this.bytes) : undefined;
  }

  /** Takes the next answer of a socket that has the option `directReads`. */
  expectOn(socket: Socket): void {
    expected.set(socket, this);
  }

  /**
   * Takes the bytes of a read, which are at the start of `room` if there is one. Returns bytes for the parser once this
   * object's work is done.
   */
  take(read: Buffer): Buffer | undefined {
    if (this.#body === undefined) return this.#takeHead(read);
    this.bytes += read.length;
    return this.#headIfComplete(this.#body);
  }

  #takeHead(read: Buffer): Buffer | undefined {
    const received = Buffer.concat([this.#head, read]);
    this.#head = received;
    const end = received.indexOf(HEAD_END);
    if (end < 0) return received.length > HEAD_BYTES_MAX ? received : undefined;
    const head = received.toString("latin1", 0, end + HEAD_END.length);
    const start = end + HEAD_END.length;
    const length = Number(CONTENT_LENGTH.exec(head)?.[1]);
    const isPlain = /^HTTP\/1\.1 20[06] /.test(head) && !/\r\ntransfer-encoding:/i.test(head);
    if (!(isPlain && length <= this.#into.length && received.length - start <= length)) return received;
    this.#head = Buffer.from(head.replace(CONTENT_LENGTH, "\r\ncontent-length: 0"), "latin1");
    this.#body = this.#into.subarray(0, length);
    this.bytes = received.copy(this.#body, 0, start);
    return this.#headIfComplete(this.#body);
  }

  #headIfComplete(body: Buffer): Buffer | undefined {
    if (this.bytes < body.length) return undefined;
    this.content = body;
    return this.#head;
  }
}

/** The option `onread` for a new socket. Without a `DirectBody`, the socket delivers its bytes like any other. */
export function directReads(): OnReadOpts {
  let room: Buffer | undefined;
  return {
    // Node asks for the place of the next read after each callback.
    buffer: () => room ?? SCRATCH,
    callback(this: Socket, bytes, buffer) {
      const body = expected.get(this);
      const read = (buffer as Buffer).subarray(0, bytes);
      const passed = body === undefined ? Buffer.from(read) : body.take(read);
      room = passed === undefined ? body?.room : undefined;
      if (passed === undefined) return true;
      expected.delete(this);
      this.push(passed);
      return true;
    },
  };
}
