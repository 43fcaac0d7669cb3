import { Fifo } from "../../../../base/algorithms/fifo.js";
import { QuireError } from "../../../../base/errors.js";
import { KIB } from "../../../../base/limits.js";
import type { Clock } from "../../../../base/ports.js";
import type { Lane } from "../../../../base/scheduler/scheduler.js";
import { ConnectionRefusal } from "../../../../server/listener/connection-refusal.js";
import type { AcceptedSocket, ProtocolConnection } from "../../../../server/listener/listener.js";
import { type ListenerLimits, SMALL_REQUEST_BYTES } from "../../../../server/listener/listener-limits.js";
import { readInPlace } from "../../../../server/listener/read-in-place.js";
import type { RequestBudget } from "../../../../server/listener/request-budget.js";
import { RequestReader } from "../../../../server/listener/request-reader.js";
import { ResponseWriter } from "../../../../server/listener/response-writer.js";
import type { ByteSocket } from "../../../../server/listener/socket-port.js";

/** The socket is read this far ahead, so that its end is noticed during a long request. */
const UNREAD_BYTES_MAX = 64 * KIB;

export interface Reply {
  /** Empty if nothing is sent. */
  readonly parts: readonly Buffer[];
  /** Closes the connection after the parts. */
  readonly refusal?: Error;
}

export interface Accepted {
  /** The request, and all after it, start when this has resolved. */
  readonly turn?: Promise<void> | undefined;
  /** Rejects instead of throwing. */
  run(): Promise<Reply>;
}

/** Gives meaning to the requests of one connection. Each error closes the connection. */
export interface RequestHandler {
  /** Each request starts as a step of this lane. */
  readonly lane: Pick<Lane, "run" | "isBehind">;
  checkLength(length: number, apiKey: number): void;
  /**
   * Returns how many requests of its kind may be in progress together. Requests of other kinds run alone, and return 1.
   */
  concurrency(request: Buffer): number;
  /** A promise delays the request, and all after it, for a short time. */
  accept(request: Buffer): Accepted | Promise<Accepted>;
  /** A small request waits behind one that runs alone. Called at most once for it, before `accept`. */
  queued(request: Buffer): void;
  /** The client has gone, or the broker stops: requests should end their waits. */
  cancel(why: QuireError): void;
}

export interface ConnectionOptions extends Omit<AcceptedSocket, "session"> {
  readonly handler: RequestHandler;
  readonly budget: RequestBudget;
  readonly clock: Pick<Clock, "soon">;
}

interface Pending {
  reply: Reply | undefined;
}

/** A large request whose handler may wait for as long as its client likes, such as a JoinGroup. */
interface Lingering {
  readonly bytes: number;
  /** For how long other requests have waited for memory meanwhile. */
  neededMs: number;
  isAside: boolean;
}

/**
 * Moves the requests and responses of one socket: in order, and only as fast as the handlers and the client take them.
 */
export class Connection implements ProtocolConnection {
  readonly #options: ConnectionOptions;
  readonly #socket: ByteSocket;
  readonly #reader: RequestReader;
  readonly #writer: ResponseWriter;
  readonly #pending = new Fifo<Pending>();
  /** A complete request that waits for those before it. */
  #next: Buffer | undefined;
  /** Whether the newest pending request lets no other start. */
  #isExclusive = false;
  /** Whether the handler knows the request that waits behind it. */
  #hasReportedQueued = false;
  /** Whether `#next` waits in the lane, or is in its turn. */
  #turn: "awaited" | "come" | undefined;
  /** See `#afterLane`. */
  readonly #postponed: (() => void)[] = [];
  #lingering: Lingering | undefined;
  #hasInputEnded = false;
  /** Whether further bytes are ignored. */
  #isDraining = false;
  /** Whether no further request starts. */
  #isClosing = false;
  /** Whether a response is missing. A client would take a later one for it. */
  #isMute = false;
  #hasFailed = false;
  #hasEnded = false;
  /** The time in each state, as `inspect` has observed it. Progress resets it. */
  #idleMs = 0;
  #incompleteMs = 0;
  #silentMs = 0;
  #stalledMs = 0;

  constructor(options: ConnectionOptions) {
    const { socket, handler, budget } = options;
    this.#options = options;
    this.#socket = socket;
    this.#writer = new ResponseWriter(socket);
    this.#reader = new RequestReader({
      budget,
      checkLength: (length, apiKey) => handler.checkLength(length, apiKey),
      // Another connection releases the memory, or this one in the middle of a step.
      resume: () => queueMicrotask(() => this.#advance()),
    });
    socket.on("data", (chunk: Buffer) => {
      if (this.#isClosing || this.#isDraining) return;
      this.#silentMs = 0;
      this.#reader.add(chunk);
      this.#advance();
    });
    readInPlace(socket, this.#reader);
    socket.on("drain", () => {
      this.#stalledMs = 0;
      this.#writer.step();
      this.#advance();
    });
    socket.on("end", () => this.#inputEnded()).on("close", () => this.#inputEnded());
    socket.resume();
  }

  get unsentBytes(): number {
    return this.#socket.writableLength + this.#writer.waitingBytes;
  }

  inspect(elapsedMs: number, { idleMs, requestMs, stalledMs }: ListenerLimits, hasTooMuchUnsent: boolean): void {
    // The client is not to blame for the time that it waits for the scheduler.
    if (this.#options.handler.lane.isBehind) return;
    const { isIncomplete, isWaitingForMemory } = this.#reader;
    const isStalled = this.#socket.writableLength > 0;
    this.#stalledMs = isStalled ? this.#stalledMs + elapsedMs : 0;
    this.#incompleteMs = isIncomplete ? this.#incompleteMs + elapsedMs : 0;
    this.#silentMs = isIncomplete ? this.#silentMs + elapsedMs : 0;
    this.#idleMs = this.#pending.size === 0 && !isWaitingForMemory && !isStalled ? this.#idleMs + elapsedMs : 0;
    const isNeeded = this.#options.budget.hasWaiters;
    const stalledMsMax = hasTooMuchUnsent || (isNeeded && this.#next !== undefined) ? stalledMs : idleMs;
    const tooSlow = (why: string): void => this.close(new ConnectionRefusal("too_slow", why));
    if (this.#stalledMs > stalledMsMax) tooSlow(`the client has not read its responses for ${stalledMsMax} ms`);
    else if (this.#incompleteMs > requestMs) tooSlow(`a request was not complete after ${requestMs} ms`);
    else if (isNeeded && this.#silentMs > stalledMs)
      tooSlow(`a request made no progress for ${stalledMs} ms, and other clients need its memory`);
    else if (this.#idleMs > idleMs)
      this.close(new ConnectionRefusal("idle", `the connection was idle for ${idleMs} ms`));
    else if (isNeeded && !this.#makeRoom(elapsedMs, stalledMs))
      tooSlow(`a large request has waited for ${stalledMs} ms, and other clients need its memory`);
  }

  /** Sets a lingering request aside. Returns false if there has been no room for it for `stalledMs`. */
  #makeRoom(elapsedMs: number, stalledMs: number): boolean {
    const request = this.#lingering;
    if (request === undefined || request.isAside) return true;
    request.isAside = this.#options.budget.setAside(request.bytes);
    request.neededMs += elapsedMs;
    return request.isAside || request.neededMs <= stalledMs;
  }

  drain(why: QuireError): void {
    this.#isDraining = true;
    this.#afterLane(() => {
      this.#stopReading();
      this.#options.handler.cancel(why);
      this.#advance();
    });
  }

  close(error?: Error): void {
    if (error !== undefined) this.#report(error);
    this.#stopReading();
    this.#socket.destroy();
    this.#inputEnded();
  }

  #inputEnded(): void {
    if (!this.#hasInputEnded)
      this.#afterLane(() => this.#options.handler.cancel(new QuireError("CANCELLED", "the connection is closed")));
    this.#hasInputEnded = true;
    this.#advance();
  }

  /** Lets the requests that wait only for the lane start first, as they would have on an idle broker. */
  #afterLane(run: () => void): void {
    if (this.#turn === "awaited" && !this.#isClosing) this.#postponed.push(run);
    else run();
  }

  #advance(): void {
    try {
      while (!this.#isClosing && this.#startNext());
      this.#reportQueued();
    } catch (error) {
      this.#report(error);
      this.#stopReading();
    }
    const socket = this.#socket;
    if (this.#reader.unreadBytes > UNREAD_BYTES_MAX) socket.pause();
    else if (socket.isPaused()) socket.resume();
    if (this.#pending.size > 0) return;
    const hasWork = this.#next !== undefined || this.#reader.isWaitingForMemory || this.#isBackedUp();
    if (this.#isClosing || (this.#hasInputEnded && !hasWork)) this.#finish();
  }

  #reportQueued(): void {
    if (this.#pending.size === 0 || !this.#isExclusive || this.#hasReportedQueued) return;
    const request = this.#reader.peekSmall();
    if (request === undefined) return;
    this.#hasReportedQueued = true;
    this.#options.handler.queued(request);
  }

  #isBackedUp(): boolean {
    return this.#socket.writableNeedDrain;
  }

  #startNext(): boolean {
    const { handler, budget } = this.#options;
    const running = this.#pending.size;
    // A login in progress changes what the next bytes mean, so they are not read ahead.
    if ((running > 0 && this.#isExclusive) || (this.#isBackedUp() && !this.#reader.isIncomplete)) return false;
    this.#next ??= this.#reader.next();
    const request = this.#next;
    if (request === undefined) return false;
    const concurrency = handler.concurrency(request);
    if (this.#isBackedUp() || running >= concurrency || (running > 0 && budget.isExhausted)) return false;
    if (this.#turn === "awaited") return false;
    if (this.#turn === undefined) return this.#startInTurn(request, concurrency);
    this.#start(request, concurrency);
    return true;
  }

  /** Returns whether the request has started at once. */
  #startInTurn(request: Buffer, concurrency: number): boolean {
    let hasReturned = false;
    this.#turn = "awaited";
    this.#options.handler.lane.run(() => {
      if (!hasReturned) return this.#start(request, concurrency);
      this.#turn = "come";
      this.#advance();
      if (this.#turn === "come") this.#turn = undefined;
      if (this.#turn === undefined) for (const run of this.#postponed.splice(0)) this.#options.clock.soon(run);
    });
    hasReturned = true;
    return this.#turn === undefined;
  }

  #start(request: Buffer, concurrency: number): void {
    this.#turn = undefined;
    const accepted = this.#options.handler.accept(request);
    this.#next = undefined;
    this.#hasReportedQueued = false;
    this.#incompleteMs = this.#idleMs = this.#stalledMs = 0;
    this.#isExclusive = concurrency === 1 || accepted instanceof Promise || accepted.turn !== undefined;
    void this.#run(accepted, request);
  }

  async #run(accepting: Accepted | Promise<Accepted>, request: Buffer): Promise<void> {
    const bytes = request.length;
    const pending: Pending = { reply: undefined };
    this.#pending.push(pending);
    try {
      const accepted = accepting instanceof Promise ? await accepting : accepting;
      if (accepted.turn !== undefined) await this.#awaitTurn(accepted.turn, bytes);
      const mayLinger = bytes > SMALL_REQUEST_BYTES && this.#options.handler.concurrency(request) === 1;
      pending.reply = await (mayLinger ? this.#linger(accepted, bytes) : accepted.run());
    } catch (error) {
      pending.reply = { parts: [], refusal: error as Error };
    }
    this.#options.budget.release(bytes);
    for (let reply = this.#pending.at(0)?.reply; reply !== undefined; reply = this.#pending.at(0)?.reply) {
      this.#pending.shift();
      this.#send(reply);
    }
    this.#advance();
  }

  async #awaitTurn(turn: Promise<void>, bytes: number): Promise<void> {
    const { budget } = this.#options;
    if (!budget.setAside(bytes)) {
      // The handler cancels the turn when the connection has ended.
      turn.catch(() => {});
      throw new ConnectionRefusal(
        "too_many",
        "too many large requests wait for their quotas; use fewer producers, or raise the quota",
      );
    }
    await turn.finally(() => budget.takeBack(bytes));
  }

  async #linger(accepted: Accepted, bytes: number): Promise<Reply> {
    const request: Lingering = { bytes, neededMs: 0, isAside: false };
    this.#lingering = request;
    try {
      return await accepted.run();
    } finally {
      this.#lingering = undefined;
      if (request.isAside) this.#options.budget.takeBack(bytes);
    }
  }

  #send({ parts, refusal }: Reply): void {
    const isLast = this.#pending.size === 0 && this.#next === undefined && this.#reader.unreadBytes === 0;
    if (!this.#isMute && this.#socket.writable) this.#writer.write(parts, isLast);
    if (refusal === undefined) return;
    this.#isMute = true;
    // A wait that the client's close has cancelled must not discard the records that it has sent afterwards.
    if (this.#hasInputEnded && refusal instanceof QuireError && refusal.reason === "CANCELLED") return;
    this.#report(refusal);
    this.#stopReading();
  }

  #report(error: unknown): void {
    if (!this.#hasFailed) this.#options.failed(error);
    this.#hasFailed = true;
  }

  #stopReading(): void {
    const unstarted = this.#next;
    this.#isClosing = true;
    this.#next = undefined;
    this.#reader.discard();
    if (unstarted !== undefined) this.#options.budget.release(unstarted.length);
  }

  #finish(): void {
    const socket = this.#socket;
    this.#stopReading();
    if (!socket.destroyed) {
      if (!socket.writableEnded && this.#writer.waitingBytes === 0) socket.destroySoon();
    } else if (!this.#hasEnded) {
      this.#hasEnded = true;
      this.#options.ended();
    }
  }
}
