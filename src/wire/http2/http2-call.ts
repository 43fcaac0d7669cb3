import { type ClientHttp2Session, type ClientHttp2Stream, constants, type IncomingHttpHeaders } from "node:http2";
import { Duplex } from "node:stream";
import { GrpcStatus } from "../../base/errors.ts";
import { zeroedBuffer } from "../../base/own-buffer.ts";
import type { Timer } from "../../base/ports.ts";
import { systemClock } from "../../base/system-ports.ts";
import { PREFIX_BYTES } from "../channel-options.ts";
import { Metadata } from "./call-metadata.ts";

export interface CallPlan {
  readonly path: string;
  readonly serialize: (request: unknown) => Buffer;
  readonly deserialize: (bytes: Buffer) => unknown;
  readonly metadata: Pick<Metadata, "toHttp2Headers">;
  /** Milliseconds since 1970, by the system clock. */
  readonly deadline: number | undefined;
  readonly userAgent: string;
  readonly responseBytesMax: number;
}

export const STATUS_OK = 0;
/** The header `grpc-timeout` has at most eight digits. */
const TIMEOUT_MS_MAX = 99_999_999;

/**
 * One call of any kind. Like a stream of grpc-js, it emits `data`, then `error` unless the call has succeeded, and
 * `status`. The texts of its own failures are those that `describe-failure.ts` knows.
 */
export class Http2Call extends Duplex {
  readonly #plan: CallPlan;
  /** Resolves with undefined if the call ends before it has a stream. */
  readonly #opened: Promise<ClientHttp2Stream | undefined>;
  readonly #deadline: Timer | undefined;
  #stream: ClientHttp2Stream | undefined;
  #unread: Buffer = Buffer.alloc(0);
  #trailers: IncomingHttpHeaders = {};
  #httpStatus = 200;
  #hasEnded = false;

  constructor(session: Promise<ClientHttp2Session>, plan: CallPlan) {
    super({ objectMode: true });
    this.#plan = plan;
    const timeoutMs = this.#timeoutMs();
    if (timeoutMs !== undefined)
      this.#deadline = systemClock.after(timeoutMs, () => this.#end(GrpcStatus.DEADLINE_EXCEEDED, "Deadline exceeded"));
    this.#opened = session
      .then((connected) => (this.#hasEnded ? undefined : this.#open(connected)))
      .catch(({ message }: Error) => {
        this.#end(GrpcStatus.UNAVAILABLE, `No connection established. Last error: ${message}`);
        return undefined;
      });
  }

  cancel(): void {
    this.#end(GrpcStatus.CANCELLED, "Cancelled on client");
  }

  override _read(): void {
    // Responses are pushed as they arrive. The thread reads only streams of small messages, without pauses.
  }

  /** Ignores the errors of writes, because the status of the call reports them. */
  override _write(request: unknown, _encoding: string, done: () => void): void {
    const body = this.#plan.serialize(request);
    const message = Buffer.concat([zeroedBuffer(PREFIX_BYTES), body]);
    message.writeUInt32BE(body.length, 1);
    void this.#opened.then((stream) => (stream?.writable === true ? stream.write(message, () => done()) : done()));
  }

  override _final(done: () => void): void {
    void this.#opened.then((stream) => {
      stream?.end();
      done();
    });
  }

  #timeoutMs(): number | undefined {
    const { deadline } = this.#plan;
    if (deadline === undefined || !Number.isFinite(deadline)) return undefined;
    return Math.min(Math.max(1, Math.ceil(deadline - systemClock.wallMs())), TIMEOUT_MS_MAX);
  }

  #open(session: ClientHttp2Session): ClientHttp2Stream {
    const { path, metadata, userAgent } = this.#plan;
    const timeoutMs = this.#timeoutMs();
    const stream = session.request({
      ...metadata.toHttp2Headers(),
      ":method": "POST",
      ":path": path,
      "content-type": "application/grpc",
      te: "trailers",
      "user-agent": userAgent,
      ...(timeoutMs !== undefined && { "grpc-timeout": `${timeoutMs}m` }),
    });
    this.#stream = stream;
    stream.on("response", (headers) => {
      this.#httpStatus = headers[":status"] ?? 200;
      // A call that fails at once has only these headers.
      this.#trailers = headers;
    });
    stream.on("trailers", (trailers) => {
      this.#trailers = trailers;
    });
    stream.on("data", (bytes: Buffer) => this.#received(bytes));
    // `close` follows each error.
    stream.on("error", () => undefined);
    stream.on("end", () => this.#closed());
    stream.on("close", () => this.#closed());
    return stream;
  }

  #received(bytes: Buffer): void {
    if (this.#httpStatus !== 200) return;
    const { deserialize, responseBytesMax } = this.#plan;
    this.#unread = this.#unread.length === 0 ? bytes : Buffer.concat([this.#unread, bytes]);
    while (!this.#hasEnded && this.#unread.length >= PREFIX_BYTES) {
      const length = this.#unread.readUInt32BE(1);
      if (length > responseBytesMax) {
        this.#end(GrpcStatus.RESOURCE_EXHAUSTED, `Received message larger than max (${length} vs ${responseBytesMax})`);
        return;
      }
      if (this.#unread.length < PREFIX_BYTES + length) return;
      const body = this.#unread.subarray(PREFIX_BYTES, PREFIX_BYTES + length);
      this.#unread = this.#unread.subarray(PREFIX_BYTES + length);
      let response: unknown;
      try {
        response = deserialize(body);
      } catch (thrown) {
        this.#end(GrpcStatus.INTERNAL, `Response message parsing error: ${(thrown as Error).message}`);
        return;
      }
      this.push(response);
    }
  }

  #closed(): void {
    const { "grpc-status": code, "grpc-message": message = "" } = this.#trailers;
    if (code !== undefined) this.#end(Number(code), decoded(String(message)), this.#trailers);
    else if (this.#httpStatus === 200) this.#end(GrpcStatus.UNAVAILABLE, "Connection dropped");
    else this.#end(GrpcStatus.UNAVAILABLE, `Received HTTP status code ${this.#httpStatus}`);
  }

  #end(code: number, details: string, trailers: IncomingHttpHeaders = {}): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#deadline?.cancel();
    this.#stream?.close(constants.NGHTTP2_CANCEL);
    const status = { code, details, metadata: Metadata.fromHttp2Headers(trailers) };
    // The responses that were pushed in this turn come first.
    systemClock.soon(() => {
      if (code !== STATUS_OK) this.emit("error", Object.assign(new Error(`${code}: ${details}`), status));
      this.emit("status", status);
      this.push(null);
    });
  }
}

function decoded(message: string): string {
  try {
    return decodeURI(message);
  } catch {
    // A proxy may not have encoded its text.
    return message;
  }
}
