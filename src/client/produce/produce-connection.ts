import type * as grpc from "@grpc/grpc-js";
import type { Throttle } from "../../base/access/access.ts";
import { InFlightMap } from "../../base/algorithms/in-flight-map.ts";
import { assert } from "../../base/assert.ts";
import { QuireError, toQuireError } from "../../base/errors.ts";
import { limits, MIB } from "../../base/limits.ts";
import type { BatchJob } from "../../base/queues/job-options.ts";
import type { RecordBatchHeader } from "../../base/records/record-batch.ts";
import { retryDelayMs } from "../../base/retry.ts";
import { openBidi } from "../../wire/call.ts";
import { noticeHeaders } from "../../wire/codecs/throttle.ts";
import type { Init, ProduceRequest, ProduceResponse, ProduceResult } from "../../wire/messages/messages.ts";
import { produceService } from "../../wire/services.ts";
import { fromGrpcError, toStatus } from "../../wire/status.ts";
import type { Connections } from "../connection/connections.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import { jobSize } from "./record-size.ts";

/** `isWritable` is false while at least this many bytes wait for the socket. */
const WRITING_BYTES_MAX = 2 * MIB;
/** An upper bound for the size in bytes of the fields around the body of a batch: topic name, numbers and tags. */
const ENVELOPE_BYTES = 512;

export interface OutgoingProduce {
  readonly topic: string;
  readonly topicId?: string | undefined;
  readonly partition: number;
  readonly acks: number;
  readonly timeoutMs: number;
  readonly run: number;
  readonly batch: RecordBatchHeader & { readonly body: Buffer };
  readonly jobs?: readonly BatchJob[] | undefined;
  readonly transactional?: boolean;
  readonly routedBy?: number | undefined;
}

export interface ProduceConnectionParts {
  readonly nodeId: number;
  readonly address: string;
  readonly connections: Connections;
  readonly ports: ClientPorts;
  readonly options: ClientOptions;
}

/** `Token` identifies one attempt to send a batch. */
export interface ProduceConnectionEvents<Token> {
  /** Called when `send` can be used: after the stream has opened, and when it is no longer full. */
  onWritable(): void;
  /** Called with the broker's result for an attempt, unless `forget` has removed the attempt. */
  onResult(token: Token, result: ProduceResult): void;
  /**
   * Called when the stream has ended or could not be opened. `unanswered` contains the attempts without a result,
   * oldest first. Their outcome is unknown. Afterwards, `open` can be called again.
   */
  onClosed(error: QuireError, unanswered: readonly Token[]): void;
}

type Call = grpc.ClientDuplexStream<Init<ProduceRequest>, ProduceResponse>;

/**
 * Sends batches to one broker on a `Produce` stream, and finds the attempt to which each result belongs.
 * `PartitionProducer` orders the batches and retries them.
 */
export class ProduceConnection<Token extends object> {
  readonly nodeId: number;
  readonly address: string;
  readonly #parts: ProduceConnectionParts;
  readonly #events: ProduceConnectionEvents<Token>;
  /** The attempts without a result, by correlation id. */
  readonly #unanswered = new InFlightMap<number, Token>();
  #call: Call | undefined;
  /** The header `authorization` with which the stream was opened. */
  #header = "";
  #isOpening = false;
  #nextCorrelationId = 1;
  /** Batches for the next message. */
  #pending: { readonly correlationId: number; readonly produce: OutgoingProduce }[] = [];
  #pendingBytes = 0;
  /** The size in bytes of the messages that gRPC has not passed to the socket yet. */
  #writingBytes = 0;
  #lastResponseMs = 0;
  #failuresInRow = 0;
  #resumeMs = 0;
  #lastError: QuireError | undefined;
  #suspectedMs = 0;
  /** The broker's last notice of a quota, and the monotonic time at which the announced delay ends. */
  #throttle: Throttle | undefined;
  #delayEndMs = Number.NEGATIVE_INFINITY;

  constructor(parts: ProduceConnectionParts, events: ProduceConnectionEvents<Token>) {
    this.nodeId = parts.nodeId;
    this.address = parts.address;
    this.#parts = parts;
    this.#events = events;
  }

  get isWritable(): boolean {
    return (
      this.#call !== undefined && !this.#isOutdated() && this.#writingBytes + this.#pendingBytes < WRITING_BYTES_MAX
    );
  }

  /**
   * The reason why batches are late: a quota, or else the error of the last stream that failed or could not be opened.
   */
  get lastError(): QuireError | undefined {
    if (this.#throttle === undefined || !this.isThrottled(this.#parts.ports.clock.monotonicMs()))
      return this.#lastError;
    const { quota, limit } = this.#throttle;
    const message =
      `a quota limits ${quota} to ${limit} at the broker at ${this.address}; ` +
      "send less, or raise the quota or deliveryTimeoutMs";
    return new QuireError("THROTTLED", message, { details: { quota, limit } });
  }

  /** Whether the broker is silent for a good reason: it has announced a delay that has not ended, or only just. */
  isThrottled(nowMs: number): boolean {
    return this.#call !== undefined && nowMs < this.#delayEndMs + this.#parts.options.stallMs;
  }

  /**
   * Starts to open the stream if it is closed. `onWritable` or `onClosed` reports the result. During the pause after a
   * failure, does nothing and returns the monotonic time at which the pause ends. Otherwise returns infinity.
   */
  open(nowMs: number): number {
    if (this.#resumeMs > nowMs) return this.#resumeMs;
    if (this.#isOutdated() && this.#unanswered.size === 0) this.close();
    if (!this.#isOpening && this.#call === undefined) this.#connect();
    return Number.POSITIVE_INFINITY;
  }

  /** Adds a batch to the next message. The message is written by the next `flush`, or earlier if it is full. */
  send(token: Token, produce: OutgoingProduce): void {
    assert(this.#call !== undefined, "batches are sent on an open stream");
    const bytes =
      produce.batch.body.length +
      ENVELOPE_BYTES +
      (produce.jobs?.reduce((sum, { options }) => sum + (options === null ? 0 : jobSize(options)), 0) ?? 0);
    if (this.#pendingBytes > 0 && this.#pendingBytes + bytes > limits.sharedMessageBytes) this.flush();
    const correlationId = this.#nextCorrelationId++;
    if (this.#unanswered.size === 0) this.#lastResponseMs = this.#parts.ports.clock.monotonicMs();
    this.#unanswered.set(correlationId, token);
    this.#pending.push({ correlationId, produce });
    this.#pendingBytes += bytes;
  }

  /** Writes the next message, if it has batches. */
  flush(): void {
    const call = this.#call;
    if (call === undefined || this.#pending.length === 0) return;
    const bytes = this.#pendingBytes;
    const batches = this.#pending.map(({ correlationId, produce }) => ({ correlationId, ...produce }));
    this.#pending = [];
    this.#pendingBytes = 0;
    this.#writingBytes += bytes;
    call.write({ batches }, () => {
      if (this.#call !== call) return;
      const wasWritable = this.isWritable;
      this.#writingBytes -= bytes;
      if (!wasWritable && this.isWritable) this.#events.onWritable();
    });
  }

  /** Removes the attempts for which `isForgotten` returns true. Their results are ignored. */
  forget(isForgotten: (token: Token) => boolean): void {
    for (const [correlationId, token] of this.#unanswered)
      if (isForgotten(token)) this.#unanswered.delete(correlationId);
  }

  /**
   * Whether attempts have been unanswered for `stallMs` while the broker sent nothing. Returns true at most once per
   * `stallMs`.
   */
  isStalled(nowMs: number): boolean {
    const { stallMs } = this.#parts.options;
    const silentMs = this.#unanswered.size === 0 ? 0 : nowMs - this.#lastResponseMs;
    if (silentMs < stallMs || nowMs - this.#suspectedMs < stallMs || this.isThrottled(nowMs)) return false;
    this.#suspectedMs = nowMs;
    return true;
  }

  /** Closes the stream, if it is open. No more events of this stream follow. */
  close(): void {
    const call = this.#call;
    this.#call = undefined;
    if (call === undefined) return;
    call.end();
    call.cancel();
  }

  /**
   * Whether the client has a newer credential than the stream. The stream is then replaced as soon as all batches are
   * answered. If it ran until its credential expires, the outcome of the batches in flight would be unknown.
   */
  #isOutdated(): boolean {
    return this.#header !== this.#parts.connections.credentials.current.header;
  }

  #connect(): void {
    this.#isOpening = true;
    this.#parts.connections.ready(this.address, "write").then(
      (client) => {
        this.#isOpening = false;
        this.#begin(openBidi(client, produceService.Produce, { metadata: noticeHeaders() }));
        this.#events.onWritable();
      },
      (thrown: unknown) => {
        this.#isOpening = false;
        this.#failed(toQuireError(thrown), []);
      },
    );
  }

  #begin(call: Call): void {
    this.#call = call;
    this.#header = this.#parts.connections.credentials.current.header;
    this.#writingBytes = 0;
    this.#pending = [];
    this.#pendingBytes = 0;
    call.on("data", (response: ProduceResponse) => {
      if (this.#call !== call) return;
      this.#lastResponseMs = this.#parts.ports.clock.monotonicMs();
      if (response.throttle !== undefined) {
        this.#throttle = response.throttle;
        this.#delayEndMs = this.#lastResponseMs + response.throttle.delayMs;
      }
      for (const result of response.results) {
        const token = this.#unanswered.get(result.correlationId);
        if (token === undefined) continue;
        this.#unanswered.delete(result.correlationId);
        this.#failuresInRow = 0;
        this.#lastError = undefined;
        this.#events.onResult(token, result);
      }
    });
    call.on("error", (error: grpc.ServiceError) => this.#lost(call, fromGrpcError(error)));
    call.on("end", () =>
      this.#lost(call, new QuireError("SHUTTING_DOWN", `broker at ${this.address} ended the produce stream`)),
    );
  }

  #lost(call: Call, error: QuireError): void {
    if (this.#call !== call) return;
    this.#call = undefined;
    call.cancel();
    const unanswered = [...this.#unanswered.values()];
    this.#unanswered.clear();
    this.#delayEndMs = Number.NEGATIVE_INFINITY;
    if (error.reason !== "THROTTLED" || !("quota" in error.details)) return this.#failed(error, unanswered);
    // A quota refuses a stream before any of its batches is read, so their outcome is known.
    const refusal = {
      correlationId: 0,
      baseOffset: 0,
      replicasOnDisk: 0,
      leader: null,
      error: toStatus(error),
      duplicates: [],
      participant: 0,
      appendTimeMs: 0,
    };
    for (const token of unanswered) this.#events.onResult(token, refusal);
    this.#failed(error, []);
  }

  /**
   * Reports the failure, and sets the pause before the next attempt to connect. If the first failure leaves batches
   * unanswered, there is no pause, so that these batches are soon sent again.
   */
  #failed(error: QuireError, unanswered: readonly Token[]): void {
    const { ports, options } = this.#parts;
    this.#failuresInRow += 1;
    this.#lastError = error;
    if (unanswered.length === 0 || this.#failuresInRow > 1) {
      this.#resumeMs =
        ports.clock.monotonicMs() +
        retryDelayMs(this.#failuresInRow, options, ports.random, "quota" in error.details ? error : undefined);
    }
    this.#events.onClosed(error, unanswered);
  }
}
