import type * as grpc from "@grpc/grpc-js";
import { Fifo } from "../../base/algorithms/fifo.ts";
import { QuireError, toQuireError } from "../../base/errors.ts";
import { onAbort } from "../../base/on-abort.ts";
import { openServerStream } from "../../wire/call.ts";
import type { WatchJobsResponse } from "../../wire/generated/messages.ts";
import { queueService } from "../../wire/services.ts";
import { fromGrpcError } from "../../wire/status.ts";
import { isRefusal } from "../access/refusal.ts";
import type { Connections } from "../connection/connections.ts";
import type { Metadata } from "../connection/metadata.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import { type JobEvent, jobEvent } from "./queue-description.ts";

/** @internal */
export interface JobEventsParts {
  readonly options: ClientOptions;
  readonly ports: ClientPorts;
  readonly metadata: Metadata;
  readonly connections: Connections;
  readonly closing: AbortSignal;
}

interface Stream {
  call: grpc.ClientReadableStream<WatchJobsResponse> | undefined;
  hasAnswered: boolean;
  silentMs: number;
}

const CHECK_MS = 250;
const BUFFERED_MAX = 100_000;

/**
 * What happens to the jobs of a queue group, for a `for await` loop. The events of one job are in order. They are not
 * stored, so some may be missing when a broker fails.
 */
export class JobEvents implements AsyncIterable<JobEvent>, AsyncDisposable {
  readonly #parts: JobEventsParts;
  readonly #queueId: number;
  /** By address. Every broker is watched, so that no event is missed when it becomes a leader. */
  readonly #streams = new Map<string, Stream>();
  readonly #failedOnce = new Set<string>();
  readonly #events = new Fifo<JobEvent>();
  readonly #cleanUps: (() => void)[];
  #wake: () => void = () => {};
  #missed = 0;
  #end: { readonly error: QuireError | undefined } | undefined;

  /** @internal */
  constructor(parts: JobEventsParts, queueId: number, signal: AbortSignal | undefined) {
    this.#parts = parts;
    this.#queueId = queueId;
    const timer = parts.ports.clock.every(CHECK_MS, () => this.#check());
    const signals = signal === undefined ? [parts.closing] : [parts.closing, signal];
    this.#cleanUps = [() => timer.cancel(), ...signals.map((each) => onAbort(each, () => this.close()))];
    if (signals.some(({ aborted }) => aborted)) this.close();
    else this.#check();
  }

  /** The number of events that were dropped, because the program did not read them fast enough. */
  get missed(): number {
    return this.#missed;
  }

  /** Resolves when every broker has answered or failed once. @throws QuireError DEADLINE after `timeoutMs` @internal */
  async started(timeoutMs: number): Promise<void> {
    const timer = this.#parts.ports.clock.after(timeoutMs, () => {
      this.#stop(
        new QuireError(
          "DEADLINE",
          `no answer from ${this.#awaited().join(", ")} within ${timeoutMs} ms (timeoutMs); try again, or wait longer`,
        ),
      );
    });
    while (this.#end === undefined && this.#awaited().length > 0) await this.#changed();
    timer.cancel();
    if (this.#end?.error !== undefined) throw this.#end.error;
  }

  /**
   * Ends when `close` is called or the loop is left.
   *
   * @throws QuireError GROUP_NOT_FOUND if the group is deleted; PERMISSION_DENIED, CREDENTIALS_REFUSED
   */
  async *[Symbol.asyncIterator](): AsyncIterator<JobEvent> {
    try {
      while (this.#events.size > 0 || this.#end === undefined) {
        const event = this.#events.shift();
        if (event === undefined) await this.#changed();
        else yield event;
      }
      if (this.#end.error !== undefined) throw this.#end.error;
    } finally {
      this.close();
    }
  }

  close(): void {
    this.#stop(undefined);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  #awaited(): string[] {
    return [...this.#streams].flatMap(([address, { hasAnswered }]) =>
      hasAnswered || this.#failedOnce.has(address) ? [] : address,
    );
  }

  #changed(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  #stop(error: QuireError | undefined): void {
    this.#end ??= { error };
    for (const cleanUp of this.#cleanUps.splice(0)) cleanUp();
    for (const { call } of this.#streams.values()) call?.cancel();
    this.#streams.clear();
    this.#wake();
  }

  #check(): void {
    const { metadata, options } = this.#parts;
    for (const [address, stream] of this.#streams) {
      stream.silentMs += CHECK_MS;
      if (stream.silentMs > options.silenceMs)
        this.#lost(address, stream, new QuireError("BROKER_UNREACHABLE", `broker at ${address} sent nothing`));
    }
    for (const { address, alive } of metadata.cache.brokers())
      if (alive && !this.#streams.has(address)) this.#open(address);
  }

  #open(address: string): void {
    const stream: Stream = { call: undefined, hasAnswered: false, silentMs: 0 };
    this.#streams.set(address, stream);
    this.#parts.connections.ready(address, "read").then(
      (client) => {
        if (this.#streams.get(address) !== stream) return;
        stream.call = openServerStream(client, queueService.WatchJobs, { queueId: this.#queueId });
        stream.call.on("data", (response: WatchJobsResponse) => this.#receive(stream, response));
        stream.call.on("error", (error: grpc.ServiceError) => this.#lost(address, stream, fromGrpcError(error)));
      },
      (thrown: unknown) => this.#lost(address, stream, toQuireError(thrown)),
    );
  }

  #receive(stream: Stream, { events, missed }: WatchJobsResponse): void {
    stream.hasAnswered = true;
    stream.silentMs = 0;
    this.#missed += missed;
    if (this.#events.size >= BUFFERED_MAX) this.#missed += events.length;
    else for (const event of events.flatMap(jobEvent)) this.#events.push(event);
    this.#wake();
  }

  #lost(address: string, stream: Stream, error: QuireError): void {
    if (this.#streams.get(address) !== stream) return;
    if (error.reason === "GROUP_NOT_FOUND" || isRefusal(error)) return this.#stop(error);
    stream.call?.cancel();
    this.#streams.delete(address);
    // The credential has been replaced. Events are not stored, so a pause would miss some.
    if (error.status === "UNAUTHENTICATED" && stream.hasAnswered) return this.#open(address);
    // The broker does not know a group that was just created. `started` must go on waiting for it.
    if (error.reason === "NOT_READY" && !stream.hasAnswered && stream.silentMs < 4 * CHECK_MS)
      return this.#reopen(address, stream);
    this.#failedOnce.add(address);
    this.#wake();
  }

  #reopen(address: string, { silentMs }: Stream): void {
    const waiting: Stream = { call: undefined, hasAnswered: false, silentMs };
    this.#streams.set(address, waiting);
    this.#parts.ports.clock.after(CHECK_MS / 10, () => {
      if (this.#streams.get(address) !== waiting) return;
      this.#open(address);
      Object.assign(this.#streams.get(address) ?? {}, { silentMs: waiting.silentMs });
    });
  }
}
