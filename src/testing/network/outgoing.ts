import type { SimProcess } from "../kernel/sim-process.ts";
import { nextTick } from "./next-tick.ts";

/** The number of waiting messages at which `write` returns false, as in a Node stream of objects. */
const HIGH_WATER_MARK = 16;

type Done = (error?: Error | null) => void;

interface Waiting {
  readonly bytes: Buffer;
  readonly done: Done | undefined;
}

/**
 * The sending half of a stream. Messages leave at once while the receiver's flow-control window is open, and otherwise
 * wait in order.
 */
export class Outgoing {
  readonly #process: SimProcess;
  readonly #transmit: (bytes: Buffer) => void;
  readonly #onDrain: () => void;
  #window: number;
  #waiting: Waiting[] = [];
  /** The number of written messages whose callbacks have not run. */
  #length = 0;
  #needDrain = false;
  #connected: boolean;
  #atEnd: (() => void) | undefined;
  #ended = false;
  #gone = false;

  /** While `connected` is false, messages wait for `connect`. */
  constructor(
    process: SimProcess,
    windowBytes: number,
    connected: boolean,
    transmit: (bytes: Buffer) => void,
    onDrain: () => void,
  ) {
    this.#process = process;
    this.#window = windowBytes;
    this.#connected = connected;
    this.#transmit = transmit;
    this.#onDrain = onDrain;
  }

  get isEnded(): boolean {
    return this.#ended;
  }

  connect(): void {
    this.#connected = true;
    this.#flush();
  }

  write(bytes: Buffer, done: Done | undefined): boolean {
    this.#length += 1;
    if (this.#gone) this.#callBack(done, true);
    else if (this.#connected && this.#waiting.length === 0 && this.#window > 0) this.#send(bytes, done);
    else this.#waiting.push({ bytes, done });
    const more = this.#length < HIGH_WATER_MARK;
    if (!more) this.#needDrain = true;
    return more;
  }

  /** Calls `atEnd` when all messages have left. */
  end(atEnd: () => void): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#atEnd = atEnd;
    this.#finishIfFlushed();
  }

  grow(bytes: number): void {
    this.#window += bytes;
    this.#flush();
  }

  /** Ends the stream. Waiting messages are dropped, and their callbacks get an error. */
  drop(): void {
    if (this.#gone) return;
    this.#gone = true;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const { done } of waiting) this.#callBack(done, true);
  }

  #send(bytes: Buffer, done: Done | undefined): void {
    this.#window -= bytes.length;
    this.#transmit(bytes);
    this.#callBack(done, false);
  }

  #callBack(done: Done | undefined, isLost: boolean): void {
    nextTick(this.#process, () => {
      this.#length -= 1;
      done?.(isLost ? new Error("the call has ended") : null);
      if (!this.#needDrain || this.#length > 0 || this.#gone || this.#ended) return;
      this.#needDrain = false;
      this.#onDrain();
    });
  }

  #flush(): void {
    while (this.#connected && this.#window > 0 && !this.#gone) {
      const next = this.#waiting.shift();
      if (next === undefined) break;
      this.#send(next.bytes, next.done);
    }
    this.#finishIfFlushed();
  }

  #finishIfFlushed(): void {
    if (!this.#connected || this.#gone || this.#waiting.length > 0) return;
    this.#atEnd?.();
    this.#atEnd = undefined;
  }
}
