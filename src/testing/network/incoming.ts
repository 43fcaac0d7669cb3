import type { SimProcess } from "../kernel/sim-process.ts";
import { nextTick } from "./next-tick.ts";

interface Arrived {
  readonly bytes: Buffer;
  /** Whether the message counts for the flow-control window. Copies made by a fault do not. */
  readonly counts: boolean;
}

export interface IncomingOptions {
  readonly process: SimProcess;
  readonly windowBytes: number;
  /** Gives a message to the handler. */
  readonly emit: (bytes: Buffer) => void;
  /** Called after the last message. */
  readonly emitEnd: () => void;
  /** Opens the sender's window by this many bytes. */
  readonly grant: (bytes: number) => void;
}

/**
 * The receiving half of a stream. Like a Node stream in object mode, it flows as soon as it has a listener, and reads a
 * few messages ahead while paused.
 */
export class Incoming {
  readonly #options: IncomingOptions;
  readonly #queue: Arrived[] = [];
  /** How many messages at the front of the queue count as read, because a paused stream reads ahead. */
  #readAhead = 0;
  #consumedBytes = 0;
  #flowing: boolean | undefined;
  #resuming = false;
  #ending = false;
  #ended = false;
  #gone = false;
  /** Like the state of a Node stream. `src/wire/read-one-ahead.ts` changes it. */
  readonly state = { highWaterMark: 16 };

  constructor(options: IncomingOptions) {
    this.#options = options;
  }

  get isPaused(): boolean {
    return this.#flowing === false;
  }

  /** Returns true if the handler got the message at once. */
  push(bytes: Buffer, counts = true): boolean {
    if (this.#gone || this.#ending) return false;
    if (this.#flowing === true && !this.#resuming && this.#queue.length === 0) {
      if (counts) this.#consume(bytes.length);
      this.#options.emit(bytes);
      return true;
    }
    this.#queue.push({ bytes, counts });
    this.#readOn();
    return false;
  }

  /** The sender has ended its stream. */
  end(): void {
    this.#ending = true;
    this.#endIfEmpty();
  }

  /** Drops all messages that the handler has not got. */
  drop(): void {
    this.#gone = true;
    this.#queue.length = 0;
    this.#readAhead = 0;
  }

  /** Ends the stream at once and drops unread messages, for an error. */
  endNow(): void {
    this.#queue.length = 0;
    this.#readAhead = 0;
    this.end();
  }

  /** Called when the stream gets a listener. It then flows, unless it was paused before. */
  listen(): void {
    if (this.#flowing === undefined) this.resume();
  }

  pause(): void {
    this.#flowing = false;
  }

  resume(): void {
    if (this.#flowing === true) return;
    this.#flowing = true;
    if (this.#resuming) return;
    this.#resuming = true;
    nextTick(this.#options.process, () => {
      this.#resuming = false;
      this.#flow();
    });
  }

  /** Emits the next message that was read ahead, even while paused, and reads no further. */
  emitReadAhead(): void {
    const next = this.#readAhead > 0 ? this.#queue.shift() : undefined;
    if (next === undefined) return;
    this.#readAhead -= 1;
    this.#options.emit(next.bytes);
  }

  #flow(): void {
    while (this.#flowing === true && !this.#gone) {
      const next = this.#queue.shift();
      if (next === undefined) break;
      if (this.#readAhead > 0) this.#readAhead -= 1;
      else if (next.counts) this.#consume(next.bytes.length);
      this.#readOn();
      this.#options.emit(next.bytes);
    }
    this.#endIfEmpty();
  }

  #readOn(): void {
    while (this.#readAhead < Math.min(this.#queue.length, this.state.highWaterMark)) {
      const arrived = this.#queue[this.#readAhead];
      this.#readAhead += 1;
      if (arrived?.counts === true) this.#consume(arrived.bytes.length);
    }
  }

  /** Opens the sender's window when half of it has been read, like nghttp2. */
  #consume(bytes: number): void {
    this.#consumedBytes += bytes;
    if (this.#consumedBytes < this.#options.windowBytes / 2) return;
    const granted = this.#consumedBytes;
    this.#consumedBytes = 0;
    this.#options.grant(granted);
  }

  #endIfEmpty(): void {
    if (
      !this.#ending ||
      this.#ended ||
      this.#gone ||
      this.#flowing !== true ||
      this.#resuming ||
      this.#queue.length > 0
    )
      return;
    this.#ended = true;
    nextTick(this.#options.process, () => {
      if (!this.#gone) this.#options.emitEnd();
    });
  }
}
