import { KIB } from "../../base/limits.ts";
import { ConnectionRefusal } from "./connection-refusal.ts";
import type { AcceptedSocket } from "./listener.ts";
import type { ListenerLimits } from "./listener-limits.ts";
import { RequestReader, type RequestReaderOptions } from "./request-reader.ts";
import { ResponseWriter } from "./response-writer.ts";

/** The socket is read this far ahead, so that its end is noticed while requests wait. */
const UNREAD_BYTES_MAX = 64 * KIB;

export interface SocketPumpOptions
  extends Pick<AcceptedSocket, "socket" | "failed" | "ended">,
    Pick<RequestReaderOptions, "budget" | "checkLength"> {
  /** Called when a request may have become able to start. */
  readonly advance: () => void;
  /** May be called more than once. */
  readonly inputEnded: () => void;
}

/** The facts from which `SocketPump.inspect` judges a client. */
interface Load {
  /** Whether the connection has requests in progress. */
  readonly isBusy: boolean;
  /** Whether other clients wait for the memory of requests. */
  readonly isMemoryNeeded: boolean;
  /** Whether unread responses harm other clients. */
  readonly isStallHarmful: boolean;
}

/**
 * Reads the requests of one socket, each with its length in front, and writes the responses. It reads only as fast as
 * requests start, and times the client. The protocol decides when a request starts.
 */
export class SocketPump {
  readonly reader: RequestReader;
  readonly writer: ResponseWriter;
  readonly #options: SocketPumpOptions;
  #next: Buffer | undefined;
  #ignoresInput = false;
  #isClosing = false;
  #hasFailed = false;
  #hasEnded = false;
  /** The time in each state, as `inspect` has observed it. Progress resets it. */
  #idleMs = 0;
  #incompleteMs = 0;
  #silentMs = 0;
  #stalledMs = 0;

  /** Listens to a paused socket. The caller resumes the socket. */
  constructor(options: SocketPumpOptions) {
    const { socket, budget, checkLength, advance, inputEnded } = options;
    this.#options = options;
    this.writer = new ResponseWriter(socket);
    // Another connection releases the memory, or this one in the middle of a step.
    this.reader = new RequestReader({ budget, checkLength, resume: () => queueMicrotask(advance) });
    socket.on("data", (chunk: Buffer) => {
      if (this.#ignoresInput) return;
      this.#silentMs = 0;
      this.reader.add(chunk);
      advance();
    });
    socket.on("drain", () => {
      this.#stalledMs = 0;
      this.writer.step();
      advance();
    });
    socket.on("end", inputEnded).on("close", inputEnded);
  }

  get unsentBytes(): number {
    return this.#options.socket.writableLength + this.writer.waitingBytes;
  }

  /** A complete request that has not started. */
  get next(): Buffer | undefined {
    return this.#next;
  }

  /** Whether no further request starts. */
  get isClosing(): boolean {
    return this.#isClosing;
  }

  /** Returns `next`, and first reads it if there is none. @throws the errors of `checkLength` */
  read(): Buffer | undefined {
    this.#next ??= this.reader.next();
    return this.#next;
  }

  /** Notes that `next` has started. The caller releases its memory. */
  started(): void {
    this.#next = undefined;
    this.#incompleteMs = this.#idleMs = this.#stalledMs = 0;
  }

  /** Pauses the socket while enough is read ahead, and resumes it otherwise. */
  regulate(): void {
    const { socket } = this.#options;
    if (this.reader.unreadBytes > UNREAD_BYTES_MAX) socket.pause();
    else if (socket.isPaused()) socket.resume();
  }

  /** Returns the reason to close the connection, if the client is idle or too slow. */
  inspect(elapsedMs: number, limits: ListenerLimits, load: Load): ConnectionRefusal | undefined {
    const { idleMs, requestMs, stalledMs } = limits;
    const { isIncomplete, isWaitingForMemory } = this.reader;
    const isStalled = this.#options.socket.writableLength > 0;
    this.#stalledMs = isStalled ? this.#stalledMs + elapsedMs : 0;
    this.#incompleteMs = isIncomplete ? this.#incompleteMs + elapsedMs : 0;
    this.#silentMs = isIncomplete ? this.#silentMs + elapsedMs : 0;
    this.#idleMs = load.isBusy || isWaitingForMemory || isStalled ? 0 : this.#idleMs + elapsedMs;
    const stalledMsMax = load.isStallHarmful ? stalledMs : idleMs;
    if (this.#stalledMs > stalledMsMax) return tooSlow(`the client has not read its responses for ${stalledMsMax} ms`);
    if (this.#incompleteMs > requestMs) return tooSlow(`a request was not complete after ${requestMs} ms`);
    if (load.isMemoryNeeded && this.#silentMs > stalledMs)
      return tooSlow(`a request made no progress for ${stalledMs} ms, and other clients need its memory`);
    if (this.#idleMs > idleMs) return new ConnectionRefusal("idle", `the connection was idle for ${idleMs} ms`);
    return undefined;
  }

  /** Reports the first error of the connection. */
  report(error: unknown): void {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    this.#options.failed(error);
  }

  /** Drops the bytes that arrive from now on. The requests that have arrived may still start. */
  ignoreInput(): void {
    this.#ignoresInput = true;
  }

  /** Drops the requests that have not started, and releases their memory. */
  stopReading(): void {
    const unstarted = this.#next;
    this.#ignoresInput = this.#isClosing = true;
    this.#next = undefined;
    this.reader.discard();
    if (unstarted !== undefined) this.#options.budget.release(unstarted.length);
  }

  /** Closes the socket after its responses. Call it whenever no request is left, until it has called `ended`. */
  finish(): void {
    const { socket, ended } = this.#options;
    this.stopReading();
    if (!socket.destroyed) {
      if (!socket.writableEnded && this.writer.waitingBytes === 0) socket.destroySoon();
    } else if (!this.#hasEnded) {
      this.#hasEnded = true;
      ended();
    }
  }
}

export const tooSlow = (why: string): ConnectionRefusal => new ConnectionRefusal("too_slow", why);

export const crowdsOthersOut = ({ stalledMs }: ListenerLimits): ConnectionRefusal =>
  tooSlow(`a large request has waited for ${stalledMs} ms, and other clients need its memory`);
