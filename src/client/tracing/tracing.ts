/** The spans of the client. They follow the semantic conventions of OpenTelemetry for messaging, version 1.45. */
import type { Attributes, Context, Link, SpanKind } from "@opentelemetry/api";
import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { HeaderContent } from "../../wire/codecs/records-codec.ts";
import type { Dial } from "../../wire/transport.ts";
import { type Handler, isThenable } from "../handlers/handler.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import type { SendAllOptions, SendAllResult } from "../produce/send-all.ts";
import type { SendResult } from "../produce/send-options.ts";
import type { WriteRequest } from "../produce/topic-writer.ts";
import type { ReceivedRecord } from "../read/received-record.ts";
import { OpenTelemetry, type StartedSpan } from "./open-telemetry.ts";

const CLIENT: SpanKind = 2;
const PRODUCER: SpanKind = 3;
const CONSUMER: SpanKind = 4;

/** The consumer whose handler is traced. */
export interface TracedConsumer {
  readonly group: string;
  readonly memberId: string;
}

interface Attempt {
  readonly attempt: number;
  readonly signal: Pick<AbortSignal, "aborted">;
}

/** Adds the context of a span to the records that are sent within the span. */
export type AddHeaders = (request: WriteRequest) => WriteRequest;

/**
 * Creates the spans of one client while the application has registered a tracer provider. Check `isActive` before every
 * call, because the provider can be registered at any time. An error of OpenTelemetry never fails a send or a handler.
 */
export class Tracing {
  readonly #isEnabled: boolean;
  readonly #telemetry: OpenTelemetry;
  readonly #producer: Attributes;
  /**
   * The cluster is known by the first address of `connect`, because the broker that will get a record is unknown when
   * the span starts.
   */
  readonly #server: Attributes;
  /** The contexts in which the handler last failed, by record. */
  readonly #failures = new WeakMap<ReceivedRecord<unknown>, Context>();

  constructor({ tracing, brokers, producer, logger }: ClientOptions) {
    this.#isEnabled = tracing;
    this.#telemetry = new OpenTelemetry(logger);
    this.#producer = producer === "" ? {} : { "messaging.client.id": producer };
    const [address = ""] = brokers;
    const colon = address.lastIndexOf(":");
    this.#server = {
      "server.address": address.slice(0, colon).replace(/^\[|\]$/g, ""),
      "server.port": Number(address.slice(colon + 1)),
    };
  }

  get isActive(): boolean {
    return this.#isEnabled && OpenTelemetry.isRegistered;
  }

  /** Returns a `dial` for the client's own requests, which get no spans. */
  dial(dial: Dial): Dial {
    return untracedDial(dial, (call) =>
      this.isActive ? this.#telemetry.within(OpenTelemetry.untraced, call) : call(),
    );
  }

  /**
   * Traces one record. The span ends when the promise of `write` is settled. If the program has put a context into the
   * headers, the record keeps it, and the span has a link to it.
   */
  async send(
    topic: string,
    request: WriteRequest,
    write: (request: WriteRequest) => Promise<SendResult>,
  ): Promise<SendResult> {
    const links = this.#linksOf(request, this.#telemetry.headerNames());
    const hasContext = links.length > 0;
    const span = this.#startSend(topic, request.partition, hasContext ? CLIENT : PRODUCER, links);
    return await ended(
      span,
      write(hasContext ? request : withHeaders(request, this.#telemetry.toHeaders(span.context))),
      ({ partition, offset }) => ({
        "messaging.destination.partition.id": String(partition),
        ...(offset < 0 ? {} : { "messaging.quire.offset": offset }),
      }),
    );
  }

  /** Traces a record of a transaction. The span ends at once, because the record is sent together with many others. */
  stage(topic: string, request: WriteRequest): WriteRequest {
    const links = this.#linksOf(request, this.#telemetry.headerNames());
    const span = this.#startSend(topic, request.partition, links.length > 0 ? CLIENT : PRODUCER, links);
    span.end();
    return links.length > 0 ? request : withHeaders(request, this.#telemetry.toHeaders(span.context));
  }

  /** Traces a call of `sendAll` with one span, whose context is added to every record without a context of its own. */
  async sendAll<Value>(
    topic: string,
    options: SendAllOptions<Value>,
    write: (options: SendAllOptions<Value>, addHeaders: AddHeaders) => Promise<SendAllResult>,
  ): Promise<SendAllResult> {
    const span = this.#startSend(topic, options.partition, PRODUCER, []);
    const names = this.#telemetry.headerNames();
    const headers = this.#telemetry.toHeaders(span.context);
    let records = 0;
    const { onProgress } = options;
    const report = (...progress: [number, number]): void =>
      this.#telemetry.within(span.context, () => onProgress?.(...progress));
    const sent = write(onProgress === undefined ? options : { ...options, onProgress: report }, (request) => {
      records += 1;
      return this.#linksOf(request, names).length > 0 ? request : withHeaders(request, headers);
    });
    return await ended(span, sent, () => ({ "messaging.batch.message_count": records }));
  }

  /** Returns a handler that calls `handler` within a span. */
  handler(consumer: TracedConsumer, handler: Handler<unknown>): Handler<unknown> {
    if (!this.#isEnabled) return handler;
    return (record, context) =>
      this.isActive
        ? this.#process(consumer, record, context, () => handler(record, context))
        : handler(record, context);
  }

  /** Calls `run`, the handler of a job, within a span. */
  job(
    worker: TracedConsumer,
    job: ReceivedRecord<unknown> & { readonly attempt: number; readonly abortedBy: Error | undefined },
    run: () => unknown,
  ): unknown {
    const signal = {
      get aborted(): boolean {
        return job.abortedBy !== undefined;
      },
    };
    return this.#process(worker, job, { attempt: job.attempt, signal }, run);
  }

  /**
   * Calls `run`, the handler of a batch, within a span. The span begins a trace, with links to the traces of the jobs.
   */
  batch(
    { topic, group }: { readonly topic: string; readonly group: string },
    jobs: readonly ReceivedRecord<unknown>[],
    run: () => unknown,
  ): Promise<unknown> {
    const telemetry = this.#telemetry;
    const attributes = {
      ...this.#attributes("process", topic, undefined),
      "messaging.consumer.group.name": group,
      "messaging.batch.message_count": jobs.length,
    };
    const links = jobs.flatMap(({ headers }) => telemetry.linksTo(telemetry.fromHeaders(headers)));
    const span = telemetry.startSpan(
      `process ${topic}`,
      { kind: CONSUMER, attributes, links },
      telemetry.fromHeaders([]),
    );
    const returned = telemetry.within(span.context, async () => await run());
    return ended(span, returned, () => ({}));
  }

  /**
   * Calls `send`, which sends a failed record to another topic. Its span becomes a child of the span in which the
   * handler failed last. `replaced` are the names of the headers that belong to the earlier context.
   */
  sendFailed<Result>(record: ReceivedRecord<unknown>, send: (replaced: readonly string[]) => Result): Result {
    const context = this.#failures.get(record);
    return context === undefined || !this.isActive
      ? send([])
      : this.#telemetry.within(context, () => send(this.#telemetry.headerNames()));
  }

  /**
   * Runs a handler in a span. The record's own context is the parent of the span, which continues the trace of the
   * producer. The conventions also allow a link alone, for handlers that run within another span. The handlers of a
   * consumer do not.
   */
  #process(consumer: TracedConsumer, record: ReceivedRecord<unknown>, context: Attempt, run: () => unknown): unknown {
    const { topic, partition, offset } = record;
    const parent = this.#telemetry.fromHeaders(record.headers);
    const attributes: Attributes = {
      ...this.#attributes("process", topic, partition),
      "messaging.consumer.group.name": consumer.group,
      "messaging.client.id": consumer.memberId,
      "messaging.quire.offset": offset,
      "messaging.quire.attempt": context.attempt,
    };
    const span = this.#telemetry.startSpan(
      `process ${topic}`,
      { kind: CONSUMER, attributes, links: this.#telemetry.linksTo(parent) },
      parent,
    );
    const fail = (error: unknown): void => {
      // A handler that ends because it should is no failure.
      if (context.signal.aborted || (error instanceof QuireError && error.reason === "CANCELLED")) return span.end();
      this.#failures.set(record, span.context);
      span.fail(error);
    };
    return this.#telemetry.within(span.context, () => {
      try {
        const result = run();
        if (isThenable(result)) return settled(result, () => span.end(), fail);
        span.end();
        return result;
      } catch (error) {
        fail(error);
        throw error;
      }
    });
  }

  /**
   * Returns a link to the span that the record's own headers name, if any. Some headers of a context, such as
   * `baggage`, name no span.
   */
  #linksOf({ headers }: WriteRequest, names: readonly string[]): Link[] {
    return headers.some(({ key }) => names.includes(key))
      ? this.#telemetry.linksTo(this.#telemetry.fromHeaders(headers))
      : [];
  }

  #startSend(topic: string, partition: number | undefined, kind: SpanKind, links: Link[]): StartedSpan {
    const attributes = { ...this.#attributes("send", topic, partition), ...this.#producer };
    return this.#telemetry.startSpan(`send ${topic}`, { kind, attributes, links }, this.#telemetry.active());
  }

  /** The attributes that samplers may need, and that must therefore be known when the span starts. */
  #attributes(operation: "send" | "process", topic: string, partition: number | undefined): Attributes {
    return {
      "messaging.system.name": "quire",
      "messaging.operation.name": operation,
      "messaging.operation.type": operation,
      "messaging.destination.name": topic,
      ...(partition === undefined ? {} : { "messaging.destination.partition.id": String(partition) }),
      ...this.#server,
    };
  }
}

/** Ends the span with the outcome of `sent`, and returns this outcome. */
const ended = <Result>(
  span: StartedSpan,
  sent: Promise<Result>,
  attributes: (result: Result) => Attributes,
): Promise<Result> =>
  settled(
    sent,
    (result) => span.end(attributes(result)),
    (error) => span.fail(error),
  );

/** Calls a function with the outcome of `promise`, and then has the same outcome. */
async function settled<Result>(
  promise: PromiseLike<Result>,
  onResult: (result: Result) => void,
  onError: (error: unknown) => void,
): Promise<Result> {
  let result: Result;
  try {
    result = await promise;
  } catch (error) {
    onError(error);
    throw error;
  }
  onResult(result);
  return result;
}

/**
 * Adds the headers that the record lacks, unless it would then have too many. If it becomes too large, `untraced` is
 * sent instead.
 */
function withHeaders(request: WriteRequest, headers: readonly HeaderContent[]): WriteRequest {
  const added = headers.filter(({ key }) => !request.headers.some((own) => own.key === key));
  if (added.length === 0 || request.headers.length + added.length > limits.headersPerRecord) return request;
  return { ...request, headers: [...request.headers, ...added], untraced: request };
}

/** The methods of a channel that begin network activity. */
const METHODS = ["ready", "makeUnaryRequest", "makeServerStreamRequest", "makeBidiStreamRequest"] as const;

/**
 * Returns a `dial` whose channels call these methods within `run`. There, the application's instrumentation of gRPC and
 * of the network creates no spans. They would otherwise flood the traces: a consumer commits ten times per second, and
 * a stream lasts for hours and then ends with an error.
 */
function untracedDial(dial: Dial, run: <Result>(call: () => Result) => Result): Dial {
  return (address, options, tls) => {
    const channel = dial(address, options, tls);
    for (const name of METHODS) {
      const method = channel[name];
      Reflect.set(channel, name, (...values: unknown[]): unknown => run(() => Reflect.apply(method, channel, values)));
    }
    return channel;
  };
}
