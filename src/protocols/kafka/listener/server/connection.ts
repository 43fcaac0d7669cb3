import { Fifo } from "../../../../base/algorithms/fifo.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { Clock } from "../../../../base/ports.ts";
import type { Lane } from "../../../../base/scheduler/scheduler.ts";
import { ConnectionRefusal } from "../../../../server/listener/connection-refusal.ts";
import type { AcceptedSocket, ProtocolConnection } from "../../../../server/listener/listener.ts";
import { type ListenerLimits, SMALL_REQUEST_BYTES } from "../../../../server/listener/listener-limits.ts";
import { readInPlace } from "../../../../server/listener/read-in-place.ts";
import type { RequestBudget } from "../../../../server/listener/request-budget.ts";
import type { ByteSocket } from "../../../../server/listener/socket-port.ts";
import { crowdsOthersOut, SocketPump } from "../../../../server/listener/socket-pump.ts";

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
  /** Prepares a request. A promise delays the request, and all after it, for a short time. */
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
 *
 * The socket is not read while a request waits for memory or its turn, and no request starts while the client lags in
 * reading responses. A request is a slice of the socket's chunk, or one copy of several chunks. A response is written
 * in steps, which show whether the client still reads.
 *
 * A large request moves to a second budget if it waits for its quota, or is still running while others wait for memory.
 * If that budget stays full, the connection closes.
 *
 * A request starts when the previous one is answered, as in Kafka. Consecutive Produce requests start together, to
 * share a sync. A Fetch stops waiting when a small request other than a fetch queues behind it. A closed connection
 * aborts its requests, except Produce. Fully received requests still run, up to the first Produce that wants
 * acknowledgements and must wait for its quota.
 */
export class Connection implements ProtocolConnection {
  readonly #options: ConnectionOptions;
  readonly #socket: ByteSocket;
  readonly #pump: SocketPump;
  readonly #pending = new Fifo<Pending>();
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
  /** Whether a response is missing. A client would take a later one for it. */
  #isMute = false;

  constructor(options: ConnectionOptions) {
    const { socket, handler } = options;
    this.#options = options;
    this.#socket = socket;
    this.#pump = new SocketPump({
      ...options,
      checkLength: (length, apiKey) => handler.checkLength(length, apiKey),
      advance: () => this.#advance(),
      inputEnded: () => this.#inputEnded(),
    });
    readInPlace(socket, this.#pump.reader);
    socket.resume();
  }

  get unsentBytes(): number {
    return this.#pump.unsentBytes;
  }

  inspect(elapsedMs: number, limits: ListenerLimits, hasTooMuchUnsent: boolean): void {
    // The client is not to blame for the time that it waits for the scheduler.
    if (this.#options.handler.lane.isBehind) return;
    const isMemoryNeeded = this.#options.budget.hasWaiters;
    const isStallHarmful = hasTooMuchUnsent || (isMemoryNeeded && this.#pump.next !== undefined);
    const refusal = this.#pump.inspect(elapsedMs, limits, {
      isBusy: this.#pending.size > 0,
      isMemoryNeeded,
      isStallHarmful,
    });
    if (refusal !== undefined) this.close(refusal);
    else if (isMemoryNeeded && !this.#makeRoom(elapsedMs, limits.stalledMs)) this.close(crowdsOthersOut(limits));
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
    this.#pump.ignoreInput();
    this.#afterLane(() => {
      this.#pump.stopReading();
      this.#options.handler.cancel(why);
      this.#advance();
    });
  }

  close(error?: Error): void {
    if (error !== undefined) this.#pump.report(error);
    this.#pump.stopReading();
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
    if (this.#turn === "awaited" && !this.#pump.isClosing) this.#postponed.push(run);
    else run();
  }

  #advance(): void {
    try {
      while (!this.#pump.isClosing && this.#startNext());
      this.#reportQueued();
    } catch (error) {
      this.#pump.report(error);
      this.#pump.stopReading();
    }
    this.#pump.regulate();
    if (this.#pending.size > 0) return;
    const hasWork = this.#pump.next !== undefined || this.#pump.reader.isWaitingForMemory || this.#isBackedUp();
    if (this.#pump.isClosing || (this.#hasInputEnded && !hasWork)) this.#pump.finish();
  }

  #reportQueued(): void {
    if (this.#pending.size === 0 || !this.#isExclusive || this.#hasReportedQueued) return;
    const request = this.#pump.reader.peekSmall();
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
    if ((running > 0 && this.#isExclusive) || (this.#isBackedUp() && !this.#pump.reader.isIncomplete)) return false;
    const request = this.#pump.read();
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
    this.#pump.started();
    this.#hasReportedQueued = false;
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
    const isLast = this.#pending.size === 0 && this.#pump.next === undefined && this.#pump.reader.unreadBytes === 0;
    if (!this.#isMute && this.#socket.writable) this.#pump.writer.write(parts, isLast);
    if (refusal === undefined) return;
    this.#isMute = true;
    // A wait that the client's close has cancelled must not discard the records that it has sent afterwards.
    if (this.#hasInputEnded && refusal instanceof QuireError && refusal.reason === "CANCELLED") return;
    this.#pump.report(refusal);
    this.#pump.stopReading();
  }
}
