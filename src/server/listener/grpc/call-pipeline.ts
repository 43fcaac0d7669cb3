import type { handleBidiStreamingCall, handleServerStreamingCall, handleUnaryCall } from "@grpc/grpc-js";
import { type CallContext, countdown } from "../../../base/call-context.ts";
import { QuireError } from "../../../base/errors.ts";
import { toServiceError } from "../../../wire/status.ts";
import { ActiveCall, type CallStep } from "./active-call.ts";
import { answerOf, type CallEdge } from "./answer-of.ts";
import { BidiStream, ServerStream } from "./server-stream.ts";
import { UnsentAnswers } from "./unsent-answers.ts";

/** Passes calls on to another broker. Its methods return undefined or false for a call that this broker handles. */
interface Tunnel {
  call(call: ActiveCall): Promise<unknown> | undefined;
  open(call: ActiveCall, stream: ServerStream<unknown>): boolean;
}

export interface PipelineOptions {
  readonly tunnel?: Tunnel | undefined;
  /** Default: answers are not counted. */
  readonly unsent?: UnsentAnswers;
}

export interface UnaryOptions {
  /** The time until the deadline if the client has set none. */
  readonly deadlineMs: number;
  /** Whether the call changes something. Its outcome is then unknown if the deadline passes. */
  readonly writes: boolean;
}

/**
 * The time that a call continues after its deadline. The data plane has the same deadline, and can then still answer
 * with a more precise error. Has no effect if the client has set the deadline, because grpc-js then ends the call at
 * the deadline.
 */
const OVERTIME_MS = 200;

/**
 * Makes gRPC handlers from the functions and streams that implement a service. Every call gets a `CallContext` and
 * passes the same steps. Any error becomes a status with details, or the response from `CallEdge.refusalOf`.
 */
export class CallPipeline {
  readonly #edge: CallEdge;
  readonly #steps: readonly CallStep[];
  readonly #tunnel: Tunnel | undefined;
  readonly #unsent: UnsentAnswers;
  readonly #streams = new Set<{ shutdown(reason: QuireError): void }>();
  #isClosed = false;

  constructor(
    edge: CallEdge,
    steps: readonly CallStep[],
    { tunnel, unsent = new UnsentAnswers() }: PipelineOptions = {},
  ) {
    this.#unsent = unsent;
    this.#tunnel = tunnel;
    this.#edge = edge;
    this.#steps = steps;
  }

  get openStreams(): number {
    return this.#streams.size;
  }

  unary<Request, Answer>(
    { deadlineMs, writes }: UnaryOptions,
    handle: (request: Request, context: CallContext, call: Pick<ActiveCall, "session" | "headers">) => Promise<Answer>,
  ): handleUnaryCall<Request, Answer> {
    return (call, callback) => {
      const { clock, refusalOf } = this.#edge;
      const remainingMs = this.#countdown(call, deadlineMs);
      const active = new ActiveCall(call, { isStream: false, request: call.request, remainingMs });
      const timer = clock.after(remainingMs() + OVERTIME_MS, () => active.end(overdue(writes)));
      active.onEnd((error) => {
        timer.cancel();
        if (error === undefined) return;
        if (refusalOf === undefined) callback(toServiceError(error));
        else callback(null, refusalOf(error) as Answer);
      });
      call.on("cancelled", () => active.cancel());
      const peer = call.getPeer();
      const fail = (thrown: unknown): void => void (active.hasEnded || active.end(answerOf(thrown, this.#edge)));
      const ask = (): Promise<Answer> =>
        (this.#tunnel?.call(active) as Promise<Answer> | undefined) ??
        handle(active.request as Request, active.context, active);
      const reply = (answer: Answer): void => {
        if (active.hasEnded) return;
        // The answer to a read is dropped and made again later, so that a client that does not read costs bounded
        // memory.
        if (!writes && !this.#unsent.hasRoom(peer))
          return void this.#untilRoom(active, peer).then(ask).then(reply, fail);
        active.answer = answer;
        active.end();
        const release = this.#unsent.send(peer, () => callback(null, answer));
        // grpc-js emits this event whenever the stream has closed, also after a success.
        if (release !== undefined) call.once("cancelled", release);
      };
      // The answer to a change cannot be made again, so the change itself waits.
      this.#run(active, () =>
        writes && !this.#unsent.hasRoom(peer) ? this.#untilRoom(active, peer).then(ask) : ask(),
      ).then(reply, fail);
    };
  }

  /** @param deadlineMs makes the stream a long poll, whose context has the client's deadline, or else this one */
  serverStream<Request, Response>(
    open: (stream: ServerStream<Response>, request: Request) => void,
    deadlineMs?: number,
  ): handleServerStreamingCall<Request, Response> {
    return (call) => {
      const active = new ActiveCall(call, {
        ...STREAM,
        request: call.request,
        ...(deadlineMs !== undefined && { remainingMs: this.#countdown(call, deadlineMs) }),
      });
      this.#open(active, new ServerStream(call, active, this.#edge), (stream) =>
        open(stream, active.request as Request),
      );
    };
  }

  bidi<Request, Response>(
    open: (stream: BidiStream<Request, Response>) => void,
  ): handleBidiStreamingCall<Request, Response> {
    return (call) => {
      const active = new ActiveCall(call, STREAM);
      this.#open(active, new BidiStream(call, active, this.#edge), open);
    };
  }

  /** Refuses new streams and ends the open ones. Unary calls continue. */
  closeStreams(): void {
    this.#isClosed = true;
    for (const stream of [...this.#streams]) stream.shutdown(shuttingDown());
  }

  #countdown(call: { getDeadline(): Date | number }, defaultMs: number): () => number {
    const { clock } = this.#edge;
    const clientMs = Number(call.getDeadline()) - clock.wallMs();
    return countdown(clock, Number.isFinite(clientMs) ? clientMs : defaultMs);
  }

  #open<Stream extends ServerStream<never>>(active: ActiveCall, stream: Stream, open: (stream: Stream) => void): void {
    if (this.#isClosed) return stream.fail(shuttingDown());
    this.#streams.add(stream);
    active.onEnd(() => this.#streams.delete(stream));
    this.#run(active, async () => this.#tunnel?.open(active, stream as ServerStream<unknown>) || open(stream)).catch(
      (thrown: unknown) => stream.fail(thrown),
    );
  }

  /** Never resolves if the call ends first. */
  #untilRoom(active: ActiveCall, peer: string): Promise<void> {
    return new Promise((resolve) => active.onEnd(this.#unsent.whenRoom(peer, resolve)));
  }

  /**
   * Runs the steps and then the handler. The handler starts in the same turn of the event loop, unless a step returns a
   * promise or the caller's lane must wait.
   */
  async #run<Answer>(active: ActiveCall, handle: () => Promise<Answer>): Promise<Answer> {
    for (const step of this.#steps) {
      const waiting = step(active);
      if (waiting === undefined) continue;
      await waiting;
      active.context.signal.throwIfAborted();
    }
    const answer = await inTurn(active, handle);
    if (active.beforeAnswer !== undefined && !active.hasEnded) await active.beforeAnswer(answer);
    return answer;
  }
}

/** A call that has ended during its wait costs nothing more. */
function inTurn<Answer>({ context: { lane, signal } }: ActiveCall, handle: () => Promise<Answer>): Promise<Answer> {
  if (lane === undefined) return handle();
  return new Promise((resolve, reject) =>
    lane.run(() => {
      try {
        signal.throwIfAborted();
        handle().then(resolve, reject);
      } catch (thrown) {
        reject(thrown);
      }
    }),
  );
}

const STREAM = { isStream: true, remainingMs: () => Number.POSITIVE_INFINITY } as const;

export const shuttingDown = (): QuireError =>
  new QuireError("SHUTTING_DOWN", "this broker is shutting down; its partitions move to other brokers", {
    retryAfterMs: 100,
  });

const overdue = (writes: boolean): QuireError =>
  writes
    ? new QuireError(
        "WRITE_OUTCOME_UNKNOWN",
        "there was no result before the deadline; the request may or may not have been carried out",
      )
    : new QuireError("DEADLINE", "there was no result before the deadline; try again, or set a later deadline");
