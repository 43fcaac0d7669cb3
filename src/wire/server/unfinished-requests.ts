import type { ServerHttp2Stream } from "node:http2";
import { Readable } from "node:stream";
import { type ServerInterceptor, status } from "@grpc/grpc-js";
import { QuireError } from "../../base/errors.ts";
import { KIB } from "../../base/limits.ts";
import type { Clock, Timer } from "../../base/ports.ts";
import { refuseStream } from "./refuse-stream.ts";

export interface UnfinishedLimits {
  /** The time in which a request must arrive. */
  readonly requestMs: number;
  /** The memory of all unfinished requests of a server. */
  readonly unfinishedBytes: number;
}

/** The moment until which a call counts as unfinished. */
export type Finish =
  /** The request has arrived, so that the login can be checked. */
  | "request"
  /** The handler of a bidirectional stream reads, which it does only after the login. */
  | "handler"
  /** The call has ended. For methods that need no login. */
  | "close"
  /** The call has ended, which may take any time. For the stream of health checks. */
  | "never";

/**
 * Approximate memory of a call without its headers and messages, and of the objects for a received part of a message.
 */
const CALL_BYTES = 16 * KIB;
const CHUNK_BYTES = 256;
/** The time for sending a refusal. */
const ANSWER_MS_MAX = 500;

interface Unfinished {
  readonly stream: ServerHttp2Stream;
  readonly timer: Timer | undefined;
  bytes: number;
  /** Resolves when the compressed messages that have arrived so far are decompressed. Undefined if there were none. */
  decompressed?: Promise<unknown>;
}

/**
 * The private parts of a call of grpc-js that this module uses. `test/wire/server/server-guard.slow.test.ts` fails if a
 * release of grpc-js no longer has them.
 */
interface CallInternals {
  readonly stream: ServerHttp2Stream;
  decompressMessage(message: Buffer, encoding: string): Buffer | Promise<Buffer>;
}

/**
 * Bounds the time and the memory of calls whose login has not been checked. grpc-js collects the whole request of a
 * unary call before any handler sees the headers, and waits for it without a limit. When the memory is used up, the
 * oldest calls are refused, because an honest request arrives quickly.
 */
export class UnfinishedRequests {
  readonly #clock: Clock;
  readonly #limits: UnfinishedLimits;
  readonly #calls = new Map<ServerHttp2Stream, Unfinished>();
  #lastDecompression: Promise<unknown> = Promise.resolve();
  #bytes = 0;

  constructor(clock: Clock, limits: UnfinishedLimits) {
    this.#clock = clock;
    this.#limits = limits;
  }

  add(stream: ServerHttp2Stream, finish: Finish, headerBytes: number): void {
    const { requestMs } = this.#limits;
    const timer =
      finish === "never" ? undefined : this.#clock.after(requestMs, () => this.#refuse(call, tooSlow(requestMs)));
    const call: Unfinished = { stream, timer, bytes: 0 };
    this.#calls.set(stream, call);
    stream.once("close", () => this.#release(call));
    // grpc-js also resumes a new stream for a moment, and the stream of a refused call to discard its messages.
    if (finish === "handler")
      stream.on("resume", () => stream.isPaused() || stream.writableEnded || this.#release(call));
    if (finish === "request") {
      stream.once("end", () => {
        if (call.decompressed === undefined) this.#release(call);
        else void call.decompressed.then(() => this.#release(call));
      });
    }
    this.#countReceived(call);
    this.#charge(call, CALL_BYTES + headerBytes);
  }

  /**
   * Decompresses the messages of unfinished calls one after the other, and counts the results. A few KiB of gzip can
   * become a message of the maximum size, and grpc-js would decompress any number of them at once, in the threads that
   * also write to the disk.
   */
  readonly limitDecompression: ServerInterceptor = (_method, intercepted) => {
    const internals = intercepted as unknown as CallInternals;
    const { stream, decompressMessage } = internals;
    internals.decompressMessage = (message, encoding) => {
      const call = encoding === "identity" ? undefined : this.#calls.get(stream);
      if (call === undefined) return decompressMessage.call(internals, message, encoding);
      const result = this.#lastDecompression.then(async () => {
        const whole = stream.closed ? undefined : await decompressMessage.call(internals, message, encoding);
        this.#charge(call, whole?.length ?? 0);
        // grpc-js takes a rejection as the status of the call.
        return whole === undefined || stream.closed
          ? Promise.reject({ code: status.CANCELLED, details: "the call has ended" })
          : whole;
      });
      this.#lastDecompression = result.then(ignore, ignore);
      call.decompressed = this.#lastDecompression;
      return result;
    };
    return intercepted as ReturnType<ServerInterceptor>;
  };

  /** Wraps `push`, because a paused stream fills its whole receive window without an event. */
  #countReceived(call: Unfinished): void {
    const { stream } = call;
    const { push } = stream;
    let memory: ArrayBufferLike | undefined;
    stream.push = (chunk: Buffer | null) => {
      if (chunk !== null) {
        // A chunk keeps all memory alive that was read from the socket together with it.
        this.#charge(call, CHUNK_BYTES + (chunk.buffer === memory ? 0 : chunk.buffer.byteLength));
        memory = this.#calls.has(stream) ? chunk.buffer : undefined;
      }
      return push.call(stream, chunk);
    };
  }

  #charge(call: Unfinished, bytes: number): void {
    if (!this.#calls.has(call.stream)) return;
    call.bytes += bytes;
    this.#bytes += bytes;
    const { unfinishedBytes } = this.#limits;
    for (const oldest of this.#calls.values()) {
      if (this.#bytes <= unfinishedBytes) return;
      this.#refuse(oldest, tooMany(unfinishedBytes));
    }
  }

  #refuse(call: Unfinished, error: QuireError): void {
    this.#release(call);
    const { stream } = call;
    refuseStream(stream, error);
    // Node reports a closed stream like the end of a request, at which grpc-js would run the handler of the refused
    // call.
    stream.push = (chunk: Buffer | null) => {
      // Node still uses the stream after this call.
      if (chunk === null) process.nextTick(() => stream.destroy());
      return true;
    };
    // `destroy` would discard the answer, but `close` alone waits forever for a client that does not read.
    if (stream.writableEnded) closeAfterAnswer(stream, this.#clock);
    else stream.close();
    const timer = this.#clock.after(ANSWER_MS_MAX, () => stream.destroy());
    stream.once("close", () => timer.cancel());
  }

  #release(call: Unfinished): void {
    if (!this.#calls.delete(call.stream)) return;
    call.timer?.cancel();
    this.#bytes -= call.bytes;
    // After a `delete`, V8 would keep all properties of the stream in a slow dictionary.
    call.stream.push = Readable.prototype.push;
  }
}

/**
 * Node 26 discards the answer if a stream is closed while its connection is being read, so the closing waits a turn.
 * grpc-js must see a closed stream at once, or it could still run the handler, or answer again.
 */
function closeAfterAnswer(stream: ServerHttp2Stream, clock: Clock): void {
  Object.defineProperty(stream, "closed", { value: true, configurable: true });
  clock.soon(() => {
    if (stream.destroyed) return;
    Reflect.deleteProperty(stream, "closed");
    stream.close();
  });
}

const ignore = (): void => {};

const tooSlow = (limitMs: number): QuireError =>
  new QuireError(
    "DEADLINE",
    `the request did not arrive completely within ${limitMs} ms, and was not carried out; try again`,
  );

const tooMany = (limit: number): QuireError =>
  new QuireError(
    "THROTTLED",
    `requests that have not arrived completely use ${limit} bytes on this broker, which is the limit; ` +
      "try again in a moment",
    {
      details: { limit },
      retryAfterMs: 200,
    },
  );
