import type { ServerHttp2Stream } from "node:http2";
import type { Readable } from "node:stream";
import { type Metadata, type ServerInterceptor, type StatusObject, status } from "@grpc/grpc-js";
import { QuireError, toQuireError } from "../../base/errors.ts";
import { limits, MIB } from "../../base/limits.ts";
import type { Clock, Timer } from "../../base/ports.ts";
import { PREFIX_BYTES } from "../channel-options.ts";
import { toStatusObject } from "../status.ts";
import type { ArrivingCall } from "../transport.ts";
import { type ContentPath, isMostlyContent, type LargeRequestRule } from "./large-request-shapes.ts";

export const largeRequestLimits = {
  /**
   * The size of the large requests of one server, from their first bytes until their handlers have finished with them.
   */
  bytes: 64 * MIB,
  /** While others wait, a request must arrive within this time after it got its memory. */
  arrivalMs: 30_000,
  /**
   * While requests wait, finished ones are looked for at this interval. Calls without a large request thereby cost
   * nothing.
   */
  sweepMs: 5,
} as const;

/**
 * The private parts of a call of grpc-js that this module uses. `test/wire/server/large-messages.test.ts` fails if a
 * release of grpc-js no longer has them.
 */
interface CallInternals {
  readonly stream: ServerHttp2Stream;
  readonly metadata: Metadata;
  readonly decoder: {
    maxReadMessageLength: number;
    readonly readMessageSize: number;
    readonly readMessageRemaining: number;
  };
  /** The messages that have arrived and were not passed on. */
  readonly readQueue: readonly unknown[];
  readonly isReadPending: boolean;
  /** Limits the result of a decompression. */
  maxReceiveMessageSize: number;
  handleDataFrame(data: Buffer): void;
  decompressMessage(message: Buffer, encoding: string): Buffer | Promise<Buffer>;
  sendStatus(status: StatusObject): void;
  getPeer(): string;
}

interface Call {
  readonly internals: CallInternals;
  /** The number of messages that have arrived completely. */
  arrived: number;
  /** The last large request of the call. */
  request: LargeRequest | undefined;
  /** The stream from which the handler reads. Undefined for a unary call. */
  readable: Readable | undefined;
}

interface LargeRequest {
  readonly call: Call;
  /** The position among the messages of its call, from 1. */
  readonly number: number;
  readonly bytes: number;
  /** Undefined while it waits. */
  admittedMs: number | undefined;
}

export interface LargeRequestsOptions {
  readonly clock: Clock;
  /**
   * The maximum size of a request to any other method, and of the part of a large request that is not the content of
   * records.
   */
  readonly usualBytes: number;
  /** Default: `largeRequestLimits.bytes`. */
  readonly bytesMax?: number | undefined;
}

/**
 * Lets requests with large records exceed the usual size, and bounds their memory. After the length of such a request,
 * its stream is not read further until the caller has logged in and the budget has room. Requests get room in the order
 * of their arrival, and usual ones never wait.
 */
export class LargeRequests {
  /** Rejects if the caller may not send a large request. */
  checkCaller: (call: ArrivingCall) => Promise<void> = async () => {};
  readonly #options: LargeRequestsOptions;
  readonly #contentPaths = new Map<string, ContentPath | undefined>();
  readonly #calls = new WeakMap<Metadata, Call>();
  readonly #waiting = new Set<LargeRequest>();
  readonly #admitted = new Set<LargeRequest>();
  #timer: Timer | undefined;

  constructor(options: LargeRequestsOptions) {
    this.#options = options;
  }

  addService(service: Readonly<Record<string, LargeRequestRule & { readonly path: string }>>): void {
    for (const { path, contentPath } of Object.values(service)) this.#contentPaths.set(path, contentPath);
  }

  /** It must get the call of grpc-js itself, not the result of another interceptor. */
  readonly intercept: ServerInterceptor = ({ path }, intercepted) => {
    const internals = intercepted as unknown as CallInternals;
    const content = this.#contentPaths.get(path);
    // A few KiB of gzip could otherwise become a large request without any budget.
    internals.maxReceiveMessageSize = this.#options.usualBytes;
    if (content === undefined) internals.decoder.maxReadMessageLength = this.#options.usualBytes;
    else {
      this.#watchData(internals, path);
      this.#checkShapes(internals, content);
    }
    return intercepted as ReturnType<ServerInterceptor>;
  };

  /** Call it with the stream of each bidirectional call, before its handler. */
  handlerReads(readable: Readable & { readonly metadata: Metadata }): void {
    const call = this.#calls.get(readable.metadata);
    if (call !== undefined) call.readable = readable;
  }

  #watchData(internals: CallInternals, path: string): void {
    const call: Call = { internals, arrived: 0, request: undefined, readable: undefined };
    const { handleDataFrame, decoder, readQueue, stream } = internals;
    this.#calls.set(internals.metadata, call);
    internals.handleDataFrame = (data) => {
      const before = readQueue.length;
      handleDataFrame.call(internals, data);
      call.arrived += readQueue.length - before;
      // A chunk of data is far smaller than a large request, so the length of each is seen here before its end.
      if (decoder.readMessageRemaining === 0 || decoder.readMessageSize <= limits.requestBytes || stream.writableEnded)
        return;
      // A request that nobody reads yet must neither hold memory nor count as slow. Its next chunk comes here again.
      if (call.request?.number !== call.arrived + 1 && internals.isReadPending) this.#begin(call, path);
      // grpc-js resumes the stream when the handler wants a further message.
      if (call.request?.number !== call.arrived + 1 || call.request.admittedMs === undefined) stream.pause();
    };
  }

  #checkShapes(internals: CallInternals, content: ContentPath): void {
    const { usualBytes } = this.#options;
    const { decompressMessage } = internals;
    internals.decompressMessage = (message, encoding) => {
      const bytes = message.length - PREFIX_BYTES;
      if (
        bytes <= usualBytes ||
        (encoding === "identity" && isMostlyContent(message.subarray(PREFIX_BYTES), content, usualBytes))
      ) {
        return decompressMessage.call(internals, message, encoding);
      }
      const details =
        `the request has ${bytes} bytes; the limit is ${usualBytes}, and only the values of records may exceed it, ` +
        "without gRPC's compression; send fewer records at a time";
      // grpc-js takes a rejection as the status of the call.
      return Promise.reject({ code: status.RESOURCE_EXHAUSTED, details });
    };
  }

  #begin(call: Call, path: string): void {
    const { internals } = call;
    const { stream, metadata } = internals;
    if (call.request === undefined) stream.once("close", () => this.#sweep());
    const request: LargeRequest = {
      call,
      number: call.arrived + 1,
      bytes: internals.decoder.readMessageSize,
      admittedMs: undefined,
    };
    call.request = request;
    this.checkCaller({ metadata, getPath: () => path, getPeer: () => internals.getPeer(), sendMetadata() {} }).then(
      () => {
        this.#waiting.add(request);
        this.#sweep();
      },
      (thrown: unknown) => refuse(call, toQuireError(thrown), this.#options.clock),
    );
  }

  /** Forgets the finished requests, and admits waiting ones. */
  #sweep(): void {
    const { clock, bytesMax = largeRequestLimits.bytes } = this.#options;
    const nowMs = clock.monotonicMs();
    let bytes = 0;
    for (const request of this.#admitted) {
      if (this.#waiting.size > 0 && isOverdue(request, nowMs)) refuse(request.call, tooSlow(request.bytes), clock);
      if (isFinished(request)) this.#admitted.delete(request);
      else bytes += request.bytes;
    }
    for (const request of this.#waiting) {
      if (bytes > 0 && bytes + request.bytes > bytesMax) break;
      this.#waiting.delete(request);
      if (isFinished(request)) continue;
      this.#admitted.add(request);
      bytes += request.bytes;
      request.admittedMs = nowMs;
      const { stream, isReadPending, readQueue } = request.call.internals;
      if (isReadPending && readQueue.length === 0) stream.resume();
    }
    this.#timer?.cancel();
    this.#timer = this.#waiting.size === 0 ? undefined : clock.after(largeRequestLimits.sweepMs, () => this.#sweep());
  }
}

/**
 * A handler pauses its stream while a request waits for memory or a quota. It has finished with a request when it wants
 * the next one.
 */
function isFinished({ call: { internals, arrived, readable }, number }: LargeRequest): boolean {
  if (internals.stream.closed || internals.stream.writableEnded) return true;
  if (readable === undefined) return false;
  const taken = arrived - internals.readQueue.length - readable.readableLength;
  return taken > number || (taken === number && !readable.isPaused());
}

const isOverdue = ({ call, number, admittedMs = 0 }: LargeRequest, nowMs: number): boolean =>
  call.arrived < number && nowMs - admittedMs > largeRequestLimits.arrivalMs;

/** The time for a client to read the responses before its refusal. */
const TRAILERS_MS_MAX = 5_000;

/** Closes the stream too, because grpc-js keeps the received part of the request until then. */
function refuse({ internals }: Call, error: QuireError, clock: Clock): void {
  const { stream } = internals;
  const usesTrailers = stream.headersSent;
  internals.sendStatus(toStatusObject(error));
  // The rest of the request must not reach the handler while the trailers wait.
  internals.handleDataFrame = () => {};
  stream.resume();
  const close = (): void => clock.soon(() => stream.close());
  if (!usesTrailers) return close();
  // Trailers follow the earlier responses, and Node submits them a turn after it has asked for them.
  stream.once("wantTrailers", () => clock.soon(close));
  const timer = clock.after(TRAILERS_MS_MAX, () => stream.destroy());
  stream.once("close", () => timer.cancel());
}

const tooSlow = (bytes: number): QuireError =>
  new QuireError(
    "DEADLINE",
    `a request of ${bytes} bytes did not arrive within ${largeRequestLimits.arrivalMs} ms while others waited, ` +
      "and was not carried out; try again",
  );
