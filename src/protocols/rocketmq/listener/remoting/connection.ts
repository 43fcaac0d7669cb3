import { QuireError } from "../../../../base/errors.ts";
import { MIB } from "../../../../base/limits.ts";
import type { AcceptedSocket, ProtocolConnection } from "../../../../server/listener/listener.ts";
import { type ListenerLimits, SMALL_REQUEST_BYTES } from "../../../../server/listener/listener-limits.ts";
import type { RequestBudget } from "../../../../server/listener/request-budget.ts";
import { crowdsOthersOut, SocketPump, tooSlow } from "../../../../server/listener/socket-pump.ts";
import { checkFrameLength } from "./frame.ts";

/** The requests in progress, without long polls. Further ones wait in the socket. */
const REQUESTS_MAX = 1_024;
/** The total size of the long polls. Each counts at least `POLL_BYTES_MIN`, which allows 16,384. */
const POLLS_BYTES_MAX = 8 * MIB;
const POLL_BYTES_MIN = 512;
const LAGGING_BYTES = 4 * MIB;
/** For this long after a client has gone, its sends may still wait for their quota. */
const LINGER_MS = 30_000;

/** The memory of a request in progress. */
export interface Running {
  readonly bytes: number;
  readonly budget: RequestBudget;
  state: "counted" | "aside" | "polling";
}

export interface ConnectionOptions extends AcceptedSocket {
  readonly budget: RequestBudget;
  /**
   * For requests before a login. A signature covers the body, so a first request of any size must be read. With a
   * budget of their own, unauthenticated clients delay only each other.
   */
  readonly strangersBudget: RequestBudget;
  /** Begins a request, and calls `finish` later or at once. An error closes the connection. */
  start(frame: Buffer, running: Running): void;
}

/** Moves the frames of one socket. Requests start in their order, run concurrently, and are answered in any order. */
export class Connection implements ProtocolConnection {
  readonly #options: ConnectionOptions;
  readonly #pump: SocketPump;
  readonly #abandoned = new AbortController();
  readonly #large = new Set<Running>();
  /** That of the request that is being read, or is next. */
  #budget: RequestBudget;
  #requests = 0;
  #pollsBytes = 0;
  #holds = 0;
  #isInLane = false;
  #isAdvancing = false;
  #hasInputEnded = false;
  #closedBy: "client" | "broker" | undefined;
  /** The time in each state, as `inspect` has observed it. Progress resets it. */
  #crowdingMs = 0;
  #lingeringMs = 0;

  constructor(options: ConnectionOptions) {
    const { socket, session } = options;
    this.#options = options;
    this.#budget = options.budget;
    this.#pump = new SocketPump({
      ...options,
      budget: {
        take: (bytes, granted) => {
          this.#budget = session.login.isStranger ? options.strangersBudget : options.budget;
          return this.#budget.take(bytes, granted);
        },
        cancel: (granted) => this.#budget.cancel(granted),
        release: (bytes) => this.#budget.release(bytes),
      },
      checkLength: checkFrameLength,
      advance: () => this.#advance(),
      inputEnded: () => this.#inputEnded(),
      ended: () => {
        this.#abandoned.abort(connectionClosed);
        options.ended();
      },
    });
    socket.resume();
  }

  get unsentBytes(): number {
    return this.#pump.unsentBytes;
  }

  get isLagging(): boolean {
    return this.unsentBytes > LAGGING_BYTES;
  }

  get isOpen(): boolean {
    return this.#closedBy === undefined;
  }

  get isClosedByClient(): boolean {
    return this.#closedBy === "client";
  }

  /** For requests that outlive their client. Aborted when the broker gives them up, and after the last of them. */
  get abandoned(): AbortSignal {
    return this.#abandoned.signal;
  }

  write(parts: readonly Buffer[]): void {
    if (this.#options.socket.writable) this.#pump.writer.write(parts);
  }

  /** Starts no further request until the promise settles. */
  hold(until: Promise<unknown>): void {
    const release = (): void => {
      this.#holds -= 1;
      this.#advance();
    };
    this.#holds += 1;
    until.then(release, release);
  }

  /** Counts a request as a long poll, which delays no other request. Returns false if there are too many. */
  beginPoll(running: Running): boolean {
    const bytes = Math.max(running.bytes, POLL_BYTES_MIN);
    if (this.#pollsBytes + bytes > POLLS_BYTES_MAX) return false;
    this.#release(running);
    this.#pollsBytes += bytes;
    running.state = "polling";
    return true;
  }

  finish(running: Running): void {
    if (running.state === "polling") this.#pollsBytes -= Math.max(running.bytes, POLL_BYTES_MIN);
    else this.#release(running);
    this.#advance();
  }

  inspect(elapsedMs: number, limits: ListenerLimits, hasTooMuchUnsent: boolean): void {
    // The client is not to blame for the time that it waits for the scheduler.
    if (this.#options.session.lane.isBehind) return;
    const isMemoryNeeded = this.#budget.hasWaiters;
    const load = { isBusy: this.#isBusy(), isMemoryNeeded, isStallHarmful: hasTooMuchUnsent };
    const refusal = this.#pump.inspect(elapsedMs, limits, load);
    this.#crowdingMs = isMemoryNeeded && !this.#makeRoom() ? this.#crowdingMs + elapsedMs : 0;
    if (this.#hasInputEnded) this.#lingeringMs += elapsedMs;
    if (refusal !== undefined) this.close(refusal);
    else if (this.#crowdingMs > limits.stalledMs) this.close(crowdsOthersOut(limits));
    else if (this.#lingeringMs > LINGER_MS)
      this.close(tooSlow(`requests still waited ${LINGER_MS} ms after their client had gone`));
    else if (isMemoryNeeded) this.#advance();
  }

  drain(why: QuireError): void {
    this.#closedBy ??= "broker";
    this.#pump.stopReading();
    this.#options.session.cancel(why);
    this.#advance();
  }

  close(error?: Error): void {
    if (error !== undefined) this.#pump.report(error);
    this.#closedBy ??= "broker";
    this.#pump.stopReading();
    this.#options.socket.destroy();
    this.#abandoned.abort(connectionClosed);
    this.#inputEnded();
  }

  #isBusy(): boolean {
    return this.#requests > 0 || this.#pollsBytes > 0 || this.#holds > 0 || this.#isInLane;
  }

  #isBlocked(): boolean {
    const requests = this.#requests;
    return (
      this.#holds > 0 ||
      requests >= REQUESTS_MAX ||
      this.#options.socket.writableNeedDrain ||
      (requests > 0 && this.#options.budget.isExhausted)
    );
  }

  /** Sets the large requests aside. Returns false if one of them still takes memory from other clients. */
  #makeRoom(): boolean {
    let hasRoom = (this.#pump.next?.length ?? 0) <= SMALL_REQUEST_BYTES;
    for (const running of this.#large) {
      if (running.state === "aside" || running.budget.setAside(running.bytes)) running.state = "aside";
      else hasRoom = false;
    }
    return hasRoom;
  }

  #release(running: Running): void {
    const { bytes, budget } = running;
    this.#requests -= 1;
    this.#crowdingMs = 0;
    if (bytes > SMALL_REQUEST_BYTES) this.#large.delete(running);
    if (running.state === "aside") budget.takeBack(bytes);
    budget.release(bytes);
  }

  /**
   * Notes that the client sends nothing more. The requests that have arrived are still handled, because clients close
   * directly after a one-way request.
   */
  #inputEnded(): void {
    this.#closedBy ??= "client";
    this.#hasInputEnded = true;
    this.#options.session.cancel(connectionClosed);
    this.#advance();
  }

  #advance(): void {
    if (this.#isAdvancing) return;
    const { socket, session } = this.#options;
    this.#isAdvancing = true;
    try {
      // A request that has its memory is read to its end in any case.
      while (!this.#pump.isClosing && !this.#isInLane && (!this.#isBlocked() || this.#pump.reader.isIncomplete)) {
        if (this.#pump.read() === undefined || this.#isBlocked()) break;
        this.#isInLane = true;
        session.lane.run(this.#startNext);
      }
    } catch (error) {
      this.close(error as Error);
    }
    this.#isAdvancing = false;
    this.#pump.regulate();
    if (this.#isBusy() || !(this.#pump.isClosing || this.#hasInputEnded)) return;
    if (this.#pump.isClosing || !(this.#pump.reader.isWaitingForMemory || socket.writableNeedDrain))
      this.#pump.finish();
  }

  readonly #startNext = (): void => {
    const frame = this.#pump.next;
    this.#isInLane = false;
    if (frame !== undefined) this.#start(frame);
    this.#advance();
  };

  #start(frame: Buffer): void {
    const running: Running = { bytes: frame.length, budget: this.#budget, state: "counted" };
    this.#requests += 1;
    this.#pump.started();
    if (frame.length > SMALL_REQUEST_BYTES) this.#large.add(running);
    try {
      this.#options.start(frame, running);
    } catch (error) {
      this.#release(running);
      this.close(error as Error);
    }
  }
}

const connectionClosed = new QuireError("CANCELLED", "the connection is closed");
