/** The console's AMQP requests, with their effects as amqplib sees them. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { ConfirmChannel, GetMessage, Options } from "amqplib";
import type { AmqpDetails, AmqpMoved } from "../../../../src/client/index.ts";
import type { GotAnswer } from "../../../../src/protocols/amqp/web/amqp-answers.ts";
import { serveApi } from "../../../console/api/harness.ts";
import { until } from "../../../support/until.ts";
import { sharedCluster, uniqueName } from "../support/amqp-cluster.ts";

const cluster = sharedCluster({ brokers: 1 });
const vhost = "/";
const text = (data: string) => ({ encoding: "text", data });

async function start(t: TestContext) {
  const api = await serveApi(t, await cluster().brokers.connect());
  const channel = await cluster().channel();
  const post = async <Answer>(path: string, body: object): Promise<Answer> => {
    const { status, json } = await api.post(`/amqp/${path}`, { vhost, ...body });
    if (status !== 200) throw Object.assign(new Error(), json);
    return json as Answer;
  };
  /** Declares a queue with these messages. */
  const queueWith = async (bodies: readonly string[], options: Options.AssertQueue = {}): Promise<string> => {
    const { queue } = await channel.assertQueue(uniqueName("a queue/"), options);
    for (const body of bodies) channel.sendToQueue(queue, Buffer.from(body));
    await channel.waitForConfirms();
    return queue;
  };
  const bodies = async (queue: string) => (await drain(channel, queue)).map(({ content }) => String(content));
  return { api, channel, post, queueWith, bodies };
}

async function drain(channel: ConfirmChannel, queue: string): Promise<GetMessage[]> {
  const message = await channel.get(queue, { noAck: true });
  return message === false ? [] : [message, ...(await drain(channel, queue))];
}

test("a message reaches a declared queue through a binding, with its properties, until it is unbound", async (t) => {
  const { channel, post } = await start(t);
  const [exchange, queue] = [uniqueName("exchange"), uniqueName("queue")];
  await post("exchange/declare", { name: exchange, type: "topic" });
  await post("queue/declare", { name: queue, arguments: { "x-max-length": 5 } });
  await channel.assertQueue(queue, { maxLength: 5 });
  const binding = { source: exchange, destination: queue, routingKey: "a.*", arguments: { n: 1 } };
  await post("binding/declare", binding);
  const properties = { content_type: "a/b", priority: 3, headers: { n: 7, list: ["x"] } };
  const publish = (routingKey: string) =>
    post("publish", { exchange, routingKey, properties, body: { encoding: "base64", data: "AP8=" } });
  assert.deepEqual([await publish("a.b"), await publish("b")], [{ routed: true }, { routed: false }]);
  const [{ content, properties: got }] = (await drain(channel, queue)) as [GetMessage];
  assert.deepEqual(
    [[...content], got.contentType, got.priority, got.headers],
    [[0, 255], "a/b", 3, properties.headers],
  );
  await post("binding/delete", binding);
  assert.deepEqual(await publish("a.b"), { routed: false });
  await assert.rejects(post("publish", { exchange, properties: { contentType: "" }, body: text("") }), /content_type/);
});

test("a publish that one full queue refuses is not repeated for the others", async (t) => {
  const { channel, post, queueWith, bodies } = await start(t);
  const { exchange } = await channel.assertExchange(uniqueName("exchange"), "fanout");
  const full = await queueWith(["old"], { maxLength: 1, arguments: { "x-overflow": "reject-publish" } });
  const other = await queueWith([]);
  for (const queue of [full, other]) await channel.bindQueue(queue, exchange, "");
  await assert.rejects(post("publish", { exchange, body: text("new") }), { reason: "PRECONDITION_FAILED" });
  assert.deepEqual(await bodies(other), ["new"]);
});

for (const [kind, options] of Object.entries({ stored: {}, temporary: { durable: false, autoDelete: true } })) {
  test(`each mode of a get settles the messages of a ${kind} queue in its own way`, async (t) => {
    const { post, queueWith, bodies } = await start(t);
    const dead = await queueWith([]);
    const name = await queueWith(["1", "2", "3"], { ...options, deadLetterExchange: "", deadLetterRoutingKey: dead });
    const get = async (mode: string, count: number) =>
      (await post<GotAnswer>("queue/get", { name, mode, count })).messages.map(
        ({ body, redelivered }) => body.preview + (redelivered ? " again" : ""),
      );
    assert.deepEqual(await get("peek", 9), ["1", "2", "3"]);
    assert.deepEqual(await get("requeue", 1), ["1"]);
    assert.deepEqual(await get("ack", 1), ["1 again"]);
    assert.deepEqual(await get("reject", 1), ["2"]);
    assert.deepEqual(await post("queue/purge", { name }), { count: 1 });
    assert.deepEqual(await bodies(name), []);
    await until(async () => (await bodies(dead)).join() === "2", "the dead letter has arrived");
  });
}

test("a get cuts a large body at a whole character, and names its size", async (t) => {
  const { post, queueWith } = await start(t);
  const name = await queueWith(["€".repeat(1_500_000), "next"]);
  const { messages } = await post<GotAnswer>("queue/get", { name, count: 2 });
  const sizes = messages.map(({ body, bodyBytes }) => [body.kind, body.bytes, bodyBytes]);
  assert.deepEqual(sizes, [["text", 999_999, 4_500_000]]);
});

test("a move keeps the order, the route and the exact headers, and makes no copy for CC", async (t) => {
  const { channel, post, queueWith, bodies } = await start(t);
  const name = await queueWith([], { arguments: { "x-queue-type": "quorum" } });
  const [to, copied] = [await queueWith([]), await queueWith([])];
  await channel.bindQueue(name, "amq.direct", name);
  const headers = { bytes: Buffer.from([255]), CC: [copied] };
  for (const body of ["1", "2", "3"])
    channel.publish("amq.direct", name, Buffer.from(body), { headers, appId: "shop" });
  await channel.waitForConfirms();
  await post("queue/get", { name, mode: "requeue" });
  let moved = 0;
  while (moved < 2) moved += (await post<AmqpMoved>("queue/move", { name, to, count: 2 - moved })).moved;
  assert.deepEqual(
    (await drain(channel, to)).map(({ content, fields, properties }) => [
      ...[String(content), fields.exchange, fields.routingKey],
      ...[properties.appId, properties.headers],
    ]),
    ["1", "2"].map((body) => [body, "amq.direct", name, "shop", headers]),
  );
  assert.deepEqual([await bodies(name), await bodies(copied)], [["3"], []]);
  assert.deepEqual(await post("queue/move", { name, to }), { moved: 0, isDrained: true });
  await assert.rejects(post("queue/move", { name, to: name }), /its own destination/);
  await assert.rejects(post("queue/move", { name, to: "missing" }), { reason: "QUEUE_NOT_FOUND" });
});

for (const [limit, table] of Object.entries({
  "would drop older messages": { "x-max-length": 2 },
  "refuses messages": { "x-max-length-bytes": 2, "x-overflow": "reject-publish" },
})) {
  test(`a move stops without a loss when the destination ${limit}`, async (t) => {
    const { post, queueWith, bodies } = await start(t);
    const all = ["1", "2", "3", "4", "5"];
    const [name, to] = [await queueWith(all), await queueWith([], { arguments: table })];
    let [step, moved]: [AmqpMoved | undefined, number] = [undefined, 0];
    while (step?.refusal === undefined && !step?.isDrained) {
      step = await post<AmqpMoved>("queue/move", { name, to });
      moved += step.moved;
    }
    assert.ok(moved > 0 && moved < all.length, `${moved} were moved`);
    assert.deepEqual([await bodies(to), await bodies(name)], [all.slice(0, moved), all.slice(moved)]);
  });
}

test("a queue's description has its present count, its bindings, and the settings in effect", async (t) => {
  const { api, channel, post, queueWith } = await start(t);
  const name = await queueWith(["1", "2"], { maxLength: 5 });
  await channel.bindQueue(name, "amq.topic", "#");
  const policy = { name: "limits", pattern: `^${name}$`, definition: { "max-length": 9, "message-ttl": 600_000 } };
  await post("policy/declare", policy);
  const describe = async () =>
    (await api.get(`/amqp/object?${new URLSearchParams({ kind: "queue", vhost, name })}`)).json as AmqpDetails<"queue">;
  const { object, effective, incoming, policy: applied } = await describe();
  assert.deepEqual([object.ready, applied?.name, incoming.map(({ source }) => source)], [2, "limits", ["amq.topic"]]);
  assert.deepEqual(effective, { "message-ttl": 600_000, "max-length": 5, overflow: "drop-head" });
  await post("policy/delete", { name: "limits" });
  assert.equal((await describe()).policy, undefined);
  await assert.rejects(post("queue/delete", { name, ifEmpty: true }), { reason: "PRECONDITION_FAILED" });
  assert.deepEqual(await post("queue/delete", { name }), { count: 2 });
});
