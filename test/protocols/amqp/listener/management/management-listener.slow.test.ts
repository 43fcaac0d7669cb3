import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { amqpLimits } from "../../../../../src/protocols/amqp/model/amqp-limits.ts";
import { freePorts } from "../../../../../src/tools/local-cluster/free-ports.ts";
import type { Message } from "../../../../support/stubs.ts";
import { until } from "../../../../support/until.ts";
import { sharedCluster, uniqueName } from "../../support/amqp-cluster.ts";
import { callApi } from "./call-api.ts";

const [port = 0] = await freePorts(1);
const cluster = sharedCluster({
  flagsOf: (nodeId) => (nodeId === 1 ? ["--amqp-management-listen", `127.0.0.1:${port}`] : []),
});

const api = (line: string, body?: object | string) => callApi({ port, auth: "guest:guest" }, line, body);
const status = async (line: string, body?: object | string): Promise<number> => (await api(line, body)).status;

async function json(line: string, body?: object): Promise<Message> {
  const answer = await api(line, body);
  assert.ok(answer.status < 300, `${line}: ${JSON.stringify(answer)}`);
  return answer.json;
}

async function newVhost(): Promise<string> {
  const vhost = uniqueName("vhost");
  assert.equal(await status(`PUT vhosts/${vhost}`), 201);
  return vhost;
}

test("Flower and KEDA find the counts of stored and temporary queues, by name, pattern and page", async () => {
  const vhost = await newVhost();
  const channel = await cluster().channel(2, vhost);
  await channel.assertQueue("jobs/high");
  await channel.assertQueue("jobs.low", { exclusive: true });
  await channel.assertQueue("other", { durable: false, autoDelete: true });
  for (const queue of ["jobs/high", "jobs/high", "jobs/high", "jobs.low"]) channel.sendToQueue(queue, Buffer.alloc(1));
  await channel.get("jobs/high");
  const counts = { messages: 3, messages_ready: 2, messages_unacknowledged: 1 };
  assert.deepEqual(await json(`GET queues/${vhost}/jobs%2Fhigh?columns=${Object.keys(counts)}`), counts);
  const matching = `GET queues/${vhost}?page=1&use_regex=true&pagination=false&name=%5EJOBS&columns=name,messages`;
  await until(async () => (await json(matching)).items[1].messages === 3);
  assert.deepEqual(await json(`${matching}&page_size=1&sort=messages`), {
    ...{ total_count: 3, filtered_count: 2, item_count: 1, page: 1, page_size: 1, page_count: 2 },
    items: [{ name: "jobs.low", messages: 1 }],
  });
  await until(
    async () => typeof (await json(`GET queues/${vhost}`))[1].message_stats.publish_details?.rate === "number",
  );
  assert.deepEqual(await json(`GET queues/${vhost}/?name=THE&columns=name`), [{ name: "other" }]);
});

test("rabbitmqadmin declares, binds, publishes, gets, purges and deletes", async () => {
  const vhost = await newVhost();
  const [exchange, queue, between] = [
    `exchanges/${vhost}/events`,
    `queues/${vhost}/audit`,
    `bindings/${vhost}/e/events/q/audit`,
  ];
  const declare = () =>
    Promise.all([
      status(`PUT ${exchange}`, { type: "topic", durable: "true" }),
      status(`PUT ${queue}`, { auto_delete: "false" }),
    ]);
  assert.deepEqual(
    [await declare(), await declare(), await status(`PUT ${exchange}`, { type: "fanout" })],
    [[201, 201], [204, 204], 400],
  );
  for (const binding of [{ routing_key: "a.#" }, { routing_key: "a.#", arguments: { x: 1 } }])
    assert.equal(await status(`POST ${between}`, binding), 201);

  const properties = { headers: { n: 1 }, content_type: "text/plain", delivery_mode: 2, timestamp: 5 };
  const publish = (key: string) =>
    json(`POST ${exchange}/publish`, { routing_key: key, payload: "héllo", payload_encoding: "string", properties });
  assert.deepEqual(
    [await publish("a.b"), await publish("a.c"), await publish("b")],
    [{ routed: true }, { routed: true }, { routed: false }],
  );
  const get = (ackmode: string, count: string) => json(`POST ${queue}/get`, { ackmode, count, encoding: "auto" });
  assert.equal((await get("ack_requeue_true", "5")).length, 2);
  assert.deepEqual(await get("ack_requeue_false", "1"), [
    {
      exchange: "events",
      routing_key: "a.b",
      redelivered: true,
      message_count: 1,
      properties,
      payload: "héllo",
      payload_bytes: 6,
      payload_encoding: "string",
    },
  ]);
  assert.deepEqual([(await json(`GET ${queue}`)).messages, await status(`DELETE ${queue}?if-empty=true`)], [1, 400]);
  await json(`DELETE ${queue}/contents`);

  for (const { properties_key: key } of await json(`GET ${between}`))
    await json(`DELETE ${between}/${encodeURIComponent(key)}`);
  assert.deepEqual(await json(`GET ${queue}/bindings?columns=source,routing_key`), [
    { source: "", routing_key: "audit" },
  ]);
  for (const path of [`${queue}?if-empty=true`, exchange, `vhosts/${vhost}`])
    assert.deepEqual([await status(`DELETE ${path}`), await status(`DELETE ${path}`)], [204, 404]);
});

test("the definitions of one virtual host fill another, and a conflict fails the import", async () => {
  const [from, to] = [await newVhost(), await newVhost()];
  const policy = { pattern: "^a", definition: { "message-ttl": 5 }, priority: 1, "apply-to": "queues" };
  await json(`PUT policies/${from}/short`, policy);
  await json(`PUT exchanges/${from}/events`, { type: "topic" });
  await json(`POST definitions/${to}`, await json(`GET definitions/${from}`));
  assert.deepEqual(await json(`GET policies/${to}`), [{ ...policy, vhost: to, name: "short" }]);
  const refused = await api(`POST definitions/${to}`, { exchanges: [{ name: "events", type: "direct" }] });
  assert.deepEqual([refused.status, refused.json.not_imported.length], [400, 1]);
  assert.deepEqual([await status(`DELETE policies/${to}/short`), await status(`GET policies/${to}/short`)], [204, 404]);
});

test("Terraform finds a new binding by the end of its Location", async () => {
  const vhost = await newVhost();
  await json(`PUT queues/${vhost}/a%2Fb`);
  const between = `bindings/${vhost}/e/amq.topic/q/a%2Fb`;
  for (const binding of [{}, { routing_key: "a/é.#" }, { routing_key: "a", arguments: { n: 1, m: "x" } }]) {
    const { location = "" } = await api(`POST ${between}`, binding);
    const key = decodeURIComponent(location.split("/").at(-1) ?? "");
    assert.deepEqual(await json(`GET ${between}?columns=properties_key`), [{ properties_key: key }]);
    await json(`DELETE bindings/${vhost}/e/amq.topic/q/${location}`);
  }
});

test("NServiceBus finds streams enabled, and lifts the delivery limit of its queue with a policy", async () => {
  const vhost = await newVhost();
  assert.equal((await json("GET overview")).disable_stats, false);
  assert.deepEqual(await json("GET feature-flags?name=stream_queue&columns=state"), [{ state: "enabled" }]);
  await json(`PUT queues/${vhost}/sales`, { arguments: { "x-queue-type": "quorum" } });
  const read = () => json(`GET queues/${vhost}/sales?columns=delivery_limit,effective_policy_definition`);
  assert.deepEqual(await read(), { delivery_limit: 20, effective_policy_definition: {} });
  const definition = { "delivery-limit": -1 };
  await json(`PUT policies/${vhost}/nsb`, { pattern: "sales", "apply-to": "quorum_queues", definition });
  await until(async () => (await read()).delivery_limit === "unlimited");
  assert.deepEqual((await read()).effective_policy_definition, definition);
});

test("an import names what it carries over only in part", async () => {
  const vhost = uniqueName("vhost");
  const { imported_in_part: narrowed } = await json("POST definitions", {
    vhosts: [{ name: vhost, metadata: { protected_from_deletion: true, tags: [] } }],
    users: [{ name: vhost, password: "secret" }],
    permissions: [{ vhost, user: vhost, read: "^a\\d$" }],
    policies: [{ vhost, name: "ha", pattern: "x", definition: { "ha-mode": "all" } }],
  });
  assert.deepEqual(
    narrowed.map(({ kind }: Message) => kind),
    ["vhost", "permission", "policy"],
  );
});

test("the consumers and connections of other brokers are listed, and a connection can be closed", async () => {
  const vhost = await newVhost();
  const connection = await cluster().connect(3, vhost);
  const channel = await connection.createChannel();
  const { queue } = await channel.assertQueue("", { exclusive: true });
  await channel.prefetch(7);
  for (const consumerTag of ["kept", "cancelled"]) await channel.consume(queue, () => {}, { consumerTag });
  await channel.cancel("cancelled");
  const [{ channel_details: details, ...consumer }, ...others] = await json(`GET consumers/${vhost}`);
  assert.deepEqual(
    [consumer.consumer_tag, consumer.prefetch_count, consumer.queue, details.node, others],
    ["kept", 7, { vhost, name: queue }, "quire@broker-3", []],
  );
  const { name } = (await json("GET connections")).find(({ peer_port }: Message) => peer_port === details.peer_port);
  const closed = new Promise((resolve) => connection.once("close", resolve));
  assert.equal(await status(`DELETE connections/${name}`), 204);
  await closed;
  await until(async () => (await json(`GET consumers/${vhost}`)).length === 0);
});

test("the channels of other brokers are listed until they close, and so are the nodes", async () => {
  const vhost = await newVhost();
  const connection = await cluster().connect(2, vhost);
  const channel = await connection.createConfirmChannel();
  await channel.assertQueue("jobs");
  await channel.prefetch(3);
  channel.sendToQueue("jobs", Buffer.alloc(1));
  await channel.waitForConfirms();
  await channel.get("jobs");
  const [listed, ...others] = await json(`GET vhosts/${vhost}/channels`);
  assert.deepEqual(
    [
      listed.node,
      listed.confirm,
      listed.prefetch_count,
      listed.messages_unacknowledged,
      listed.messages_unconfirmed,
      others,
    ],
    ["quire@broker-2", true, 3, 1, 0, []],
  );
  assert.deepEqual(await json(`GET channels/${encodeURIComponent(listed.name)}`), listed);
  await connection.close();
  assert.deepEqual(await json(`GET vhosts/${vhost}/channels`), []);
  assert.deepEqual(await json("GET nodes?columns=running"), Array(3).fill({ running: true }));
  assert.deepEqual([await status("GET nodes/quire@broker-3"), await status("GET nodes/rabbit@a")], [200, 404]);
});

test("a queue counts its publishes and acknowledgements, and a purge is neither", async () => {
  const vhost = await newVhost();
  const channel = await cluster().channel(2, vhost);
  await channel.assertQueue("jobs");
  for (let sent = 0; sent < 5; sent++) channel.sendToQueue("jobs", Buffer.alloc(1));
  await channel.waitForConfirms();
  channel.ack((await channel.get("jobs")) || assert.fail());
  channel.reject((await channel.get("jobs")) || assert.fail(), false);
  await channel.checkQueue("jobs");
  const counters = () => json(`GET queues/${vhost}/jobs?columns=message_stats.publish,message_stats.ack`);
  assert.deepEqual(await counters(), { message_stats: { publish: 5, ack: 1 } });
  await channel.purgeQueue("jobs");
  assert.deepEqual(await counters(), { message_stats: { publish: 5, ack: 1 } });

  await channel.assertQueue("more");
  channel.sendToQueue("more", Buffer.alloc(1));
  const columns = "?columns=messages,message_stats.publish,message_stats.ack";
  const summed = { messages: 1, message_stats: { publish: 6, ack: 1 } };
  await until(async () => isDeepStrictEqual(await json(`GET vhosts/${vhost}${columns}`), summed));
  assert.deepEqual(await json(`GET queues/${vhost}${columns}`), [
    { messages: 0, message_stats: { publish: 5, ack: 1 } },
    { messages: 1, message_stats: { publish: 1, ack: 0 } },
  ]);
  const { message_stats: all, object_totals: totals } = await json("GET overview");
  assert.deepEqual([all.publish >= 6, totals.channels], [true, (await json("GET channels")).length]);
});

test("the overview and the health checks answer", async () => {
  const { product_name: product, object_totals: totals, listeners } = await json("GET overview");
  assert.deepEqual([product, totals.exchanges > 0, listeners.at(-1).port], ["Quire", true, port]);
  assert.deepEqual(await json("GET whoami"), { name: "guest", tags: ["administrator"] });
  const checks = [
    "alarms",
    "virtual-hosts",
    `port-listener/${port}`,
    "protocol-listener/amqp091",
    "port-listener/1",
    "protocol-listener/mqtt",
  ];
  assert.deepEqual(
    await Promise.all(checks.map((check) => status(`GET health/checks/${check}`))),
    [200, 200, 200, 200, 503, 503],
  );
});

test("wrong requests get a status and a reason", async () => {
  const publish = "POST exchanges/%2F/amq.default/publish";
  const message = { routing_key: "k", payload: "", payload_encoding: "string" };
  const cases: [number, string, (object | string)?][] = [
    [404, "GET shovels"],
    [404, "GET queues/missing"],
    [404, "GET queues/%2F/missing"],
    [405, "POST overview"],
    [400, "GET queues/%ff"],
    [400, `PUT queues/%2F/${"q".repeat(256)}`],
    [400, "PUT queues/%2F/q", "{"],
    [400, "PUT queues/%2F/q", { durable: "yes" }],
    [400, "GET queues?use_regex=true&name=("],
    [400, "GET queues?page=0"],
    [400, "GET vhosts?page=99"],
    [400, publish, { ...message, properties: { priority: 256 } }],
    [400, publish, { ...message, properties: { headers: { wide: "x".repeat(amqpLimits.frameBytes) } } }],
    [400, "POST queues/%2F/q/get", { count: 1, ackmode: "constructor" }],
  ];
  for (const [expected, line, body] of cases) {
    const answer = await api(line, body);
    assert.deepEqual([answer.status, typeof answer.json.reason], [expected, "string"], line);
  }
});

test("a web page can neither change anything nor read under a foreign host name", async () => {
  const from = async (headers: Record<string, string>, line = "GET vhosts") =>
    (await callApi({ port, headers }, line)).status;
  assert.deepEqual(
    [await from({ origin: "http://page.invalid" }, "PUT vhosts/page"), await status("GET vhosts/page")],
    [403, 404],
  );
  assert.deepEqual([await from({ "sec-fetch-site": "cross-site" }), await from({ host: "page.invalid" })], [403, 403]);
  assert.deepEqual(
    [
      await from({ "sec-fetch-site": "none" }),
      await from({ host: "quire:15672" }),
      await from({ host: "quire.shop.svc" }),
    ],
    [200, 200, 200],
  );
});

test("a large body is refused before it is sent, a small one is asked for, and bytes that are not HTTP cost one connection", async () => {
  const open = (head: string) => {
    const socket = connect(port, "127.0.0.1");
    socket.write(head);
    return socket;
  };
  const put = (bytes: number) =>
    open(
      `PUT /api/vhosts/${uniqueName("vhost")} HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\nContent-Length: ${bytes}\r\n\r\n`,
    );
  assert.match(await text(put(amqpLimits.managementBodyBytes + 1)), /^HTTP\/1.1 413/);
  assert.equal(
    await status("POST definitions", `{"queues":[${"0,".repeat(amqpLimits.managementImportValues)}0]}`),
    413,
  );
  const small = put(2);
  assert.match(String(await once(small, "data")), /^HTTP\/1.1 100/);
  small.write("{}");
  assert.match(await text(small), /^HTTP\/1.1 201/);
  assert.match(await text(open("\x01not HTTP\r\n")), /^HTTP\/1.1 400/);
  assert.equal(await status("GET whoami"), 200);
});
