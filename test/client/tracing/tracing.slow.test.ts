import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Client } from "@grpc/grpc-js";
import {
  type Attributes,
  type Context,
  context as contexts,
  propagation,
  ROOT_CONTEXT,
  type Span,
  SpanKind,
  SpanStatusCode,
  type TextMapPropagator,
  trace,
} from "@opentelemetry/api";
import { NodeTracerProvider, type ReadableSpan, SamplingDecision } from "@opentelemetry/sdk-trace-node";
import { limits } from "../../../src/base/limits.ts";
import { type Quire, type Topic, text } from "../../../src/client/index.ts";
import { clusterWithTopic } from "../../testing/support.ts";
import { connected, gate, until } from "../harness.ts";
import { recordSpans, removeOpenTelemetry } from "./harness.ts";

/**
 * Creates a span as an application does. Looks up the tracer each time, because each test has a provider of its own.
 */
const startSpan = (name: string): Span => trace.getTracer("application").startSpan(name);
const OTHER_TRACE = `00-${"a".repeat(32)}-${"b".repeat(16)}-01`;

async function withTopic(
  context: TestContext,
  partitions = 1,
): Promise<{ quire: Quire; topic: Topic<string>; port: number }> {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t", partitions);
  return {
    quire,
    topic: quire.topic<string>("t", { serializer: text }),
    port: Number(cluster.addresses[0]?.split(":")[1]),
  };
}

/** Returns the headers of all records, as text. */
async function headersIn(topic: Topic<string>): Promise<Record<string, string>[]> {
  const headers: Record<string, string>[] = [];
  for await (const record of topic.read({ to: "latest" }))
    headers.push(Object.fromEntries(record.headers.map(({ key, value }) => [key, String(value)])));
  return headers;
}

const idsOf = (span: ReadableSpan): string => `${span.spanContext().traceId}/${span.spanContext().spanId}`;
const parentOf = ({ parentSpanContext }: ReadableSpan): string =>
  `${parentSpanContext?.traceId}/${parentSpanContext?.spanId}`;
const linksOf = ({ links }: ReadableSpan): string[] =>
  links.map(({ context }) => `${context.traceId}/${context.spanId}`);

test("a trace leads from the sender through the record into the handler", async (context) => {
  const spans = recordSpans(context);
  const { topic } = await withTopic(context);
  const open = startSpan("request");
  await contexts.with(trace.setSpan(contexts.active(), open), () => topic.send("v"));
  open.end();
  const consumer = await topic.consume("g", async () => {
    await new Promise((resolve) => setImmediate(resolve));
    startSpan("query").end();
  });
  await until(() => spans.named("process t").length === 1, "the record is processed");
  await consumer.close();
  const [request, send, process, query] = ["request", "send t", "process t", "query"].map(spans.only) as [
    ReadableSpan,
    ReadableSpan,
    ReadableSpan,
    ReadableSpan,
  ];
  assert.deepEqual([parentOf(send), parentOf(process), parentOf(query)], [idsOf(request), idsOf(send), idsOf(process)]);
  assert.deepEqual([linksOf(send), linksOf(process)], [[], [idsOf(send)]]);
  assert.deepEqual([send.kind, process.kind], [SpanKind.PRODUCER, SpanKind.CONSUMER]);
  assert.deepEqual([send.status.code, process.status.code], [SpanStatusCode.UNSET, SpanStatusCode.UNSET]);
});

test("spans have the attributes of the messaging conventions, and samplers see those that are known at the start", async (context) => {
  const sampled = new Map<string, Attributes>();
  const sampler = {
    shouldSample: (...[, , name, , attributes]: [unknown, string, string, SpanKind, Attributes]) => {
      sampled.set(name, attributes);
      return { decision: SamplingDecision.RECORD_AND_SAMPLED };
    },
    toString: () => "all",
  };
  const spans = recordSpans(context, { sampler });
  const { topic, port } = await withTopic(context);
  await topic.send("v");
  const consumer = await topic.consume("g", () => {});
  await until(() => spans.named("process t").length === 1, "the record is processed");
  await consumer.close();
  const common = (operation: string): Attributes => ({
    "messaging.system.name": "quire",
    "messaging.operation.name": operation,
    "messaging.operation.type": operation,
    "messaging.destination.name": "t",
    "server.address": "127.0.0.1",
    "server.port": port,
  });
  const record = { "messaging.destination.partition.id": "0", "messaging.quire.offset": 0 };
  const member = {
    "messaging.consumer.group.name": "g",
    "messaging.client.id": consumer.memberId,
    "messaging.quire.attempt": 1,
  };
  assert.deepEqual(sampled.get("send t"), common("send"));
  assert.deepEqual(spans.only("send t").attributes, { ...common("send"), ...record });
  assert.deepEqual(sampled.get("process t"), { ...common("process"), ...record, ...member });
  assert.deepEqual(spans.only("process t").attributes, { ...common("process"), ...record, ...member });
});

test("the span of a failed send has the error, which the caller gets unchanged", async (context) => {
  const spans = recordSpans(context);
  const { quire } = await withTopic(context);
  await assert.rejects(quire.topic("missing").send("v"), { reason: "TOPIC_NOT_FOUND" });
  const { status, attributes, events } = spans.only("send missing");
  assert.equal(status.code, SpanStatusCode.ERROR);
  assert.equal(attributes["error.type"], "TOPIC_NOT_FOUND");
  assert.equal(events[0]?.name, "exception");
});

test("each call of a handler has a span, and a dead letter continues the trace of the last one", async (context) => {
  const spans = recordSpans(context);
  const { quire, topic } = await withTopic(context);
  await quire.topic("dead").create();
  await topic.send("v");
  const refuse = (): never => {
    throw new RangeError("too much");
  };
  const consumer = await topic.consume("g", refuse, {
    retries: { attempts: 2, delayMsMin: 1 },
    onFailure: { deadLetter: "dead" },
  });
  await until(() => spans.named("send dead").length === 1, "the dead letter is sent");
  await consumer.close();
  const calls = spans.named("process t");
  assert.deepEqual(
    calls.map(({ status, attributes }) => [
      status.code,
      attributes["error.type"],
      attributes["messaging.quire.attempt"],
    ]),
    [
      [SpanStatusCode.ERROR, "RangeError", 1],
      [SpanStatusCode.ERROR, "RangeError", 2],
    ],
  );
  const dead = spans.only("send dead");
  assert.equal(parentOf(dead), idsOf(calls[1] as ReadableSpan));
  const [headers] = await headersIn(quire.topic<string>("dead", { serializer: text }));
  assert.equal(headers?.["traceparent"], `00-${dead.spanContext().traceId}-${dead.spanContext().spanId}-01`);
  assert.equal(headers?.["quire-dead-letter-topic"], "t");
});

test("concurrent handlers keep their contexts apart", async (context) => {
  const spans = recordSpans(context);
  const { topic } = await withTopic(context, 3);
  for (const partition of [0, 1, 2]) await topic.send(`${partition}`, { partition });
  const all = gate();
  let running = 0;
  const consumer = await topic.consume("g", async ({ value }) => {
    if (++running === 3) all.open();
    await all.opened;
    startSpan(`query ${value}`).end();
  });
  await until(() => spans.named("process t").length === 3, "all records are processed");
  await consumer.close();
  for (const process of spans.named("process t")) {
    assert.equal(
      parentOf(spans.only(`query ${process.attributes["messaging.destination.partition.id"]}`)),
      idsOf(process),
    );
  }
});

test("sendAll has one span, whose context is in every record", async (context) => {
  const spans = recordSpans(context);
  const { topic } = await withTopic(context);
  await topic.sendAll(["a", "b", "c"], {
    headers: (value) => (value === "b" ? { traceparent: OTHER_TRACE } : { value }),
  });
  const send = spans.only("send t");
  assert.equal(send.attributes["messaging.batch.message_count"], 3);
  const traceparent = `00-${send.spanContext().traceId}-${send.spanContext().spanId}-01`;
  assert.deepEqual(await headersIn(topic), [
    { value: "a", traceparent },
    { traceparent: OTHER_TRACE },
    { value: "c", traceparent },
  ]);
});

test("a record keeps the context that the program has put into its headers", async (context) => {
  const spans = recordSpans(context);
  const { topic } = await withTopic(context);
  await topic.send("v", { headers: { traceparent: Buffer.from(OTHER_TRACE) } });
  const send = spans.only("send t");
  assert.equal(send.kind, SpanKind.CLIENT);
  assert.deepEqual(linksOf(send), [`${"a".repeat(32)}/${"b".repeat(16)}`]);
  assert.deepEqual(await headersIn(topic), [{ traceparent: OTHER_TRACE }]);
});

test("a record with its own baggage or tracestate keeps them, and gets the context of its span", async (context) => {
  const spans = recordSpans(context);
  const { topic } = await withTopic(context);
  const ambient = propagation.setBaggage(contexts.active(), propagation.createBaggage({ user: { value: "other" } }));
  await contexts.with(ambient, () => topic.send("v", { headers: { baggage: "user=7" } }));
  await topic.sendAll(["v"], { headers: () => ({ tracestate: "vendor=1" }) });
  const [one, all] = spans
    .named("send t")
    .map((span) => `00-${span.spanContext().traceId}-${span.spanContext().spanId}-01`);
  assert.deepEqual(await headersIn(topic), [
    { baggage: "user=7", traceparent: one },
    { tracestate: "vendor=1", traceparent: all },
  ]);
});

test("the propagator of the application chooses the headers", async (context) => {
  const propagator: TextMapPropagator = {
    inject: (from, carrier, { set }) => set(carrier, "b3", trace.getSpanContext(from)?.spanId ?? ""),
    extract: (into, carrier, { get }) =>
      trace.setSpanContext(into, {
        traceId: "c".repeat(32),
        spanId: String(get(carrier, "b3")),
        traceFlags: 1,
        isRemote: true,
      }),
    fields: () => ["b3"],
  };
  const spans = recordSpans(context, { propagator });
  const { topic } = await withTopic(context);
  await topic.send("v");
  const { spanId } = spans.only("send t").spanContext();
  assert.deepEqual(await headersIn(topic), [{ b3: spanId }]);
  const consumer = await topic.consume("g", () => {});
  await until(() => spans.named("process t").length === 1, "the record is processed");
  await consumer.close();
  assert.equal(parentOf(spans.only("process t")), `${"c".repeat(32)}/${spanId}`);
});

test("a record that has no room for the context is sent without it", async (context) => {
  const spans = recordSpans(context);
  const { topic } = await withTopic(context);
  const envelopeBytes = 40;
  await topic.send("x".repeat(limits.recordBytes - envelopeBytes));
  const headers = Object.fromEntries(Array.from({ length: limits.headersPerRecord }, (_, at) => [`header-${at}`, ""]));
  await topic.send("v", { headers });
  await assert.rejects(topic.send("x".repeat(limits.recordBytes)), { reason: "RECORD_TOO_LARGE" });
  assert.deepEqual(await headersIn(topic), [{}, headers]);
  assert.equal(spans.named("send t").length, 3);
});

test("a record of a transaction goes without its context if it would exceed a lower size limit", async (context) => {
  recordSpans(context);
  const { quire } = await clusterWithTopic(context, { brokers: 1, settings: { "produce.recordBytesMax": "4KiB" } });
  const topic = quire.topic<string>("numbers", { serializer: text });
  const send = (bytes: number) =>
    quire.transaction((tx) => tx.send(topic, "x".repeat(bytes), { headers: { own: "1" } }));
  await send(4_030);
  await send(1);
  await assert.rejects(send(4_096), { reason: "RECORD_TOO_LARGE" });
  assert.deepEqual((await headersIn(topic)).map(Object.keys), [["own"], ["own", "traceparent"]]);
});

test("each record of a consumeEach loop has a span, and the end of the loop is no error", async (context) => {
  const spans = recordSpans(context);
  const { topic } = await withTopic(context);
  await topic.sendAll(["a", "b"]);
  for await (const { value } of topic.consumeEach("g")) if (value === "b") break;
  assert.deepEqual(
    spans.named("process t").map(({ status }) => status.code),
    [SpanStatusCode.UNSET, SpanStatusCode.UNSET],
  );
});

test("the client's own requests get no spans from an instrumentation of gRPC", async (context) => {
  const spans = recordSpans(context);
  const methods = ["makeUnaryRequest", "makeServerStreamRequest", "makeBidiStreamRequest"] as const;
  let requests = 0;
  for (const name of methods) {
    const method: unknown = Client.prototype[name];
    const instrumented = function (this: Client, ...values: unknown[]): unknown {
      requests += 1;
      startSpan("request").end();
      return Reflect.apply(method as () => unknown, this, values);
    };
    Reflect.set(Client.prototype, name, instrumented);
    context.after(() => Reflect.set(Client.prototype, name, method));
  }
  const { topic } = await withTopic(context);
  await topic.sendAll(["v"], { onProgress: () => startSpan("progress").end() });
  for await (const _ of topic.consumeEach("g")) break;
  assert.ok(requests > 3);
  assert.deepEqual(spans.named("request"), []);
  assert.equal(parentOf(spans.only("progress")), idsOf(spans.only("send t")));
});

test("a provider that is registered after connect is used, and no longer after its removal", async (context) => {
  const { topic } = await withTopic(context);
  await topic.send("before");
  const spans = recordSpans(context);
  await topic.send("during");
  removeOpenTelemetry();
  await topic.send("after");
  assert.equal(spans.named("send t").length, 1);
  assert.deepEqual(
    (await headersIn(topic)).map((headers) => Object.keys(headers)),
    [[], ["traceparent"], []],
  );
});

test("with tracing: false, a client creates no spans and adds no headers", async (context) => {
  const spans = recordSpans(context);
  const { cluster, quire } = await connected(context, { tracing: false });
  cluster.createTopic("t");
  const topic = quire.topic<string>("t", { serializer: text });
  await topic.send("a");
  await topic.sendAll(["b"]);
  for await (const { value } of topic.consumeEach("g")) if (value === "b") break;
  assert.deepEqual(await headersIn(topic), [{}, {}]);
  assert.deepEqual([...spans.named("send t"), ...spans.named("process t")], []);
});

test("what an older copy of the API has registered is used, too", async (context) => {
  const spans = recordSpans(context);
  const { topic } = await withTopic(context);
  const registered = (globalThis as unknown as Record<symbol, { version: string }>)[
    Symbol.for("opentelemetry.js.api.1")
  ];
  assert.ok(registered);
  const { version } = registered;
  registered.version = "1.0.0";
  context.after(() => Object.assign(registered, { version }));
  await topic.send("v");
  assert.equal(spans.named("send t").length, 1);
});

test("an OpenTelemetry that fails everywhere fails no send and no handler, and calls each handler once", async (context) => {
  const fail = (): never => {
    throw new Error("broken");
  };
  const registered = Symbol.for("opentelemetry.js.api.1");
  const provider = new NodeTracerProvider();
  const brokenSpan = { spanContext: fail, setAttributes: fail, setStatus: fail, recordException: fail, end: fail };
  const broken = [
    { trace: { getTracer: fail } },
    {
      trace: provider,
      context: { active: fail, with: fail },
      propagation: { inject: fail, extract: fail, fields: fail },
    },
    { trace: { getTracer: () => ({ startSpan: () => brokenSpan }) } },
    {
      trace: provider,
      propagation: {
        inject: fail,
        fields: () => [],
        extract: (into: Context) => trace.setSpan(into, brokenSpan as unknown as Span),
      },
    },
    {
      trace: provider,
      context: {
        active: () => ROOT_CONTEXT,
        with: (_: unknown, run: () => void) => {
          run();
          fail();
        },
      },
    },
  ];
  const { topic } = await withTopic(context);
  context.after(() => Reflect.deleteProperty(globalThis, registered));
  for (const [at, api] of broken.entries()) {
    Reflect.set(globalThis, registered, api);
    await topic.send(`${at}`);
    await topic.sendAll([`${at}`]);
    const values: string[] = [];
    const consumer = await topic.consume(`g${at}`, ({ value }) => void values.push(value));
    await until(() => values.length >= 2 * at + 2, "all records are handled");
    await consumer.close();
    assert.equal(values.length, 2 * at + 2);
  }
  assert.equal(contexts.active(), ROOT_CONTEXT);
});
