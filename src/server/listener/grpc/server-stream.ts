import type { Writable } from "node:stream";
import { Metadata, type ServerDuplexStream } from "@grpc/grpc-js";
import { assert } from "../../../base/assert.ts";
import type { CallContext } from "../../../base/call-context.ts";
import type { ConnectionSubscription } from "../../../base/connections/connection-description.ts";
import type { QuireError } from "../../../base/errors.ts";
import { readOneAhead } from "../../../wire/read-one-ahead.ts";
import { toServiceError } from "../../../wire/status.ts";
import type { Outflow } from "../../security/quotas/outflow.ts";
import type { SessionCall } from "../../security/session-call.ts";
import type { ActiveCall } from "./active-call.ts";
import { answerOf, type CallEdge } from "./answer-of.ts";

type WritableCall = Pick<Writable, "write" | "end" | "emit" | "on"> &
  Pick<ServerDuplexStream<unknown, unknown>, "sendMetadata">;

/** The part of a stream that is specific to its method. */
export interface StreamHandler {
  /**
   * Called when HTTP/2 has accepted a message and more may be written. It is called even if the stream was writable
   * before, because a handler may have a lower limit of its own.
   */
  writable(): void;
  /**
   * Called when the broker stops. The handler must end the stream with `reason` soon. Without this method, the stream
   * ends immediately.
   */
  shutdown?(reason: QuireError): void;
  /** Called once when the stream has ended, for any reason. */
  closed(): void;
}

export interface BidiHandler<Request> extends StreamHandler {
  /** Called for each message. If this method throws, the stream ends with the error. */
  receive(message: Request): void;
  /** Called when the client will send no more messages. */
  halfClosed(): void;
}

/**
 * The server's side of a stream of messages to one client, with a limit on the bytes that wait for the client. gRPC
 * limits the number of messages instead: `write` returns false after 256 of them, which is far too late for messages of
 * a megabyte. The bytes of a message count until HTTP/2 has accepted the message. This takes longer with a slow client.
 */
export class ServerStream<Response> {
  readonly #call: WritableCall;
  readonly #active: ActiveCall;
  readonly #edge: CallEdge;
  #handler: StreamHandler | undefined;
  #session: SessionCall | undefined;
  #waitingBytes = 0;
  #waitingBytesMax = 0;
  #isFull = false;
  #hasEnded = false;
  #hasWritten = false;

  constructor(call: WritableCall, active: ActiveCall, edge: CallEdge) {
    this.#call = call;
    this.#active = active;
    this.#edge = edge;
    active.onEnd((error) => this.#close(error));
    call.on("error", () => this.#lost());
    call.on("cancelled", () => this.#lost());
    call.on("close", () => this.#lost());
  }

  get context(): CallContext {
    return this.#active.context;
  }

  /**
   * For the functions of `routing/streams`, which check permissions and charge quotas themselves. The notice of a delay
   * travels with the next message.
   */
  get session(): SessionCall {
    this.#session ??= this.#active.session;
    return this.#session;
  }

  /**
   * Whether another message may be written. This message may exceed the limit on waiting bytes, so that messages of any
   * size can be sent.
   */
  get writable(): boolean {
    return !this.#hasEnded && !this.#isFull && this.#waitingBytes < this.#waitingBytesMax;
  }

  /**
   * Tells when the client's quotas allow further records, and how many. When they do again, the handler's `writable` is
   * called.
   */
  get outflow(): Outflow | undefined {
    return this.#active.quota?.outflow;
  }

  /** The number of written bytes that HTTP/2 has not accepted yet. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Sets the handler of the stream. The stream is not `writable` while at least `waitingBytesMax` bytes wait. */
  serve(handler: StreamHandler, waitingBytesMax: number): void {
    this.#handler = handler;
    this.#waitingBytesMax = waitingBytesMax;
    const { quota } = this.#active;
    if (quota !== undefined) quota.stream = { wake: () => this.wake(), notify: () => this.#notify() };
    this.#call.on("drain", () => {
      this.#isFull = false;
      this.wake();
    });
  }

  /** Sends the response headers, which tell the client that the stream is open, before there is a message. */
  acknowledge(): void {
    this.#call.sendMetadata(new Metadata());
  }

  /** Writes a message, unless the stream has ended. `bytes` is the approximate size of the message. */
  write(message: Response, bytes: number): void {
    if (this.#hasEnded) return;
    this.#hasWritten = true;
    this.#waitingBytes += bytes;
    const more = this.#call.write(this.#active.quota?.sending(message) ?? message, () => {
      this.#waitingBytes -= bytes;
      this.wake();
    });
    if (!more) this.#isFull = true;
  }

  /**
   * Calls `beat` after each interval without a message to the client, unless the client is too slow to receive more.
   */
  onSilence(intervalMs: number, beat: () => void): void {
    const timer = this.#edge.clock.every(intervalMs, () => {
      if (!this.#hasWritten && this.writable) beat();
      this.#hasWritten = false;
    });
    this.#active.onEnd(() => timer.cancel());
  }

  /** Shows a subscription in the list of connections until the stream ends. */
  list(subscription: ConnectionSubscription): void {
    const release = this.#hasEnded ? undefined : this.context.subscriptions?.hold(subscription);
    if (release !== undefined) this.#active.onEnd(release);
  }

  /** Ends the stream with OK after the written messages. */
  end(): void {
    this.#active.end();
  }

  /** Ends the stream with an error after the written messages. */
  fail(thrown: unknown): void {
    if (!this.#hasEnded) this.#active.end(answerOf(thrown, this.#edge));
  }

  /** Ends the stream because the broker stops. */
  shutdown(reason: QuireError): void {
    if (this.#handler?.shutdown === undefined) this.fail(reason);
    else this.#handler.shutdown(reason);
  }

  protected wake(): void {
    if (this.writable) this.#handler?.writable();
  }

  /** Called when the client is lost, before the stream ends. */
  protected beforeLoss(): void {}

  #notify(): void {
    // Every field of a response may be left out.
    if (this.writable) this.write({} as Response, NOTICE_BYTES);
  }

  /** Ends the stream after the client has cancelled it or the connection is lost. No status can be sent then. */
  #lost(): void {
    if (!this.#hasEnded) this.beforeLoss();
    this.#hasEnded = true;
    this.#active.cancel();
  }

  #close(error: QuireError | undefined): void {
    if (!this.#hasEnded) {
      this.#hasEnded = true;
      const refusal = error && this.#edge.refusalOf?.(error);
      if (refusal !== undefined) this.#call.write(refusal);
      // A bidirectional stream has no request that the refusal answers, so it also ends with the error.
      if (error === undefined || (refusal !== undefined && this.#active.request !== undefined)) this.#call.end();
      else this.#call.emit("error", toServiceError(error));
    }
    this.#handler?.closed();
  }
}

/** Reads at most one message ahead of its handler. */
export class BidiStream<Request, Response> extends ServerStream<Response> {
  readonly #call: ServerDuplexStream<Request, Response>;
  readonly #active: ActiveCall;
  /** The message that waits for `ActiveCall.beforeMessage`, for the client's quota or for its lane. */
  #held: Request | undefined;
  /** Handles the held message, if that waits only for its lane. */
  #inLane: (() => void) | undefined;
  #isWanted = true;
  #isHalfClosed = false;

  constructor(call: ServerDuplexStream<Request, Response>, active: ActiveCall, edge: CallEdge) {
    super(call, active, edge);
    this.#call = call;
    this.#active = active;
  }

  override serve(handler: BidiHandler<Request>, waitingBytesMax: number): void {
    super.serve(handler, waitingBytesMax);
    readOneAhead(this.#call);
    const { quota, listedConnection } = this.#active;
    const pass = (): void => this.#release(handler);
    const leaveLane = (): void => this.#leaveLane();
    const release = (): void => {
      if (this.context.lane === undefined) return pass();
      this.#inLane = pass;
      this.context.lane.run(leaveLane);
    };
    this.#call.on("data", (message: Request) => {
      if (this.hasEnded) return;
      listedConnection?.countRequest();
      const delay = this.#active.beforeMessage?.(message);
      this.#held = message;
      if (delay === undefined && quota?.holds(message, release) !== true) release();
      if (this.#held !== undefined) this.#call.pause();
      void delay?.then(() => {
        if (!this.hasEnded && quota?.holds(message, release) !== true) release();
      });
    });
    this.#call.on("end", () => {
      this.#isHalfClosed = true;
      if (!this.hasEnded && this.#held === undefined) handler.halfClosed();
    });
  }

  /** Starts or stops reading messages. While reading is stopped, the flow control of HTTP/2 slows the client down. */
  read(isWanted: boolean): void {
    this.#isWanted = isWanted;
    if (this.#held !== undefined || isWanted === !this.#call.isPaused()) return;
    if (isWanted) this.#call.resume();
    else this.#call.pause();
  }

  /**
   * Handles the message that waits in the lane, and the one that was read ahead. A client may cancel right after a
   * settlement that wants no answer, and an idle broker would have applied it.
   */
  protected override beforeLoss(): void {
    while (this.#inLane !== undefined) {
      this.#leaveLane();
      if (this.#isWanted && !this.hasEnded) this.#call.read();
    }
  }

  #leaveLane(): void {
    const pass = this.#inLane;
    this.#inLane = undefined;
    pass?.();
  }

  #pass(handler: BidiHandler<Request>, message: Request): void {
    try {
      handler.receive(message);
    } catch (thrown) {
      this.fail(thrown);
    }
  }

  #release(handler: BidiHandler<Request>): void {
    const message = this.#held;
    assert(message !== undefined, "a released message was held");
    this.#held = undefined;
    if (!this.hasEnded) this.#pass(handler, message);
    if (this.hasEnded) return;
    if (this.#isHalfClosed) handler.halfClosed();
    else this.read(this.#isWanted);
  }
}

const NOTICE_BYTES = 64;
