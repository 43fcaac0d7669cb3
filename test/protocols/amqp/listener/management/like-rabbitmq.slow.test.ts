/** Answers in which the comparison with RabbitMQ has found a difference. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { textField } from "../../../../../src/protocols/amqp/model/field-table.ts";
import { freePorts } from "../../../../../src/tools/local-cluster/free-ports.ts";
import type { Message } from "../../../../support/stubs.ts";
import { sharedCluster, uniqueName } from "../../support/amqp-cluster.ts";
import { callApi } from "./call-api.ts";

const [port = 0] = await freePorts(1);
const cluster = sharedCluster({
  flagsOf: (nodeId) => (nodeId === 1 ? ["--amqp-management-listen", `127.0.0.1:${port}`] : []),
});

const api = (line: string, body?: object | string) => callApi({ port }, line, body);
const json = async (line: string): Promise<Message> => (await api(line)).json;

async function newVhost(body: object | string = "null"): Promise<string> {
  const vhost = uniqueName("vhost");
  assert.equal((await api(`PUT vhosts/${vhost}`, body)).status, 201);
  return vhost;
}

test("a connection of another broker has its virtual host and tuning, and its channels and consumers name it", async () => {
  const vhost = await newVhost();
  await cluster().raw(1);
  const client = await cluster().raw(2, { vhost, channelMax: 7, frameMax: 8_192, heartbeat: 600 });
  const { queue } = await client.call(1, "queue.declare", { exclusive: true });
  await client.call(1, "basic.consume", { queue });
  const [{ name }] = await json(`GET vhosts/${vhost}/connections`);
  const details = { name, vhost, state: "running", channels: 1, channel_max: 7, frame_max: 8_192, timeout: 600 };
  assert.deepEqual(await json(`GET vhosts/${vhost}/connections?columns=${Object.keys(details)}`), [details]);
  assert.deepEqual(await json(`GET connections/username/guest?name=${name}&columns=vhost`), [{ vhost }]);
  const [{ channel_details: channel }] = await json(`GET consumers/${vhost}`);
  assert.deepEqual([channel.connection_name, channel.name], [name, `${name} (1)`]);
  assert.equal((await json(`GET channels/${name}%20(1)`)).connection_details.name, name);
  assert.equal((await api("GET connections/missing")).status, 404);
});

test("bindings are sorted, a plus in a key also finds a space, and amq.default is the default exchange at both ends", async () => {
  const vhost = await newVhost();
  const between = `bindings/${vhost}/e/amq.topic/e/amq.direct`;
  for (const key of ["z", "a b", "a+b", "c d"]) await api(`POST ${between}`, { routing_key: key });
  const keys = async () => (await json(`GET ${between}`)).map(({ properties_key: key }: Message) => key);
  assert.deepEqual(await keys(), ["a%20b", "a%2Bb", "c%20d", "z"]);
  for (const key of ["a+b", "c+d"]) await api(`DELETE ${between}/${encodeURIComponent(key)}`);
  assert.deepEqual(await keys(), ["a%20b", "z"]);
  for (const body of [{ arguments: { h: 1 } }, {}]) await api(`POST ${between}`, body);
  assert.equal((await keys())[0], "~", "a binding without arguments comes before one with the same key");
  const refused = await api(`POST bindings/${vhost}/e/amq.topic/e/amq.default`);
  assert.deepEqual([refused.status, refused.json.error], [401, "not_authorised"]);
  assert.equal(refused.challenge, 'Basic realm="Quire"');
});

test("an exchange shows its policy, a virtual host its metadata, and a wrong method the right ones", async () => {
  const vhost = await newVhost({ tags: "a" });
  await api(`PUT policies/${vhost}/spare`, { pattern: "topic", definition: { "alternate-exchange": "amq.fanout" } });
  assert.equal((await json(`GET exchanges/${vhost}/amq.topic`)).policy, "spare");
  const metadata = { description: "", tags: ["a"], default_queue_type: "classic" };
  assert.deepEqual((await json(`GET vhosts/${vhost}`)).metadata, metadata);
  assert.deepEqual((await api(`POST queues/${vhost}/q`)).allow, "GET, PUT, DELETE");
});

test("policies are listed by priority, and permissions by virtual host", async () => {
  const vhosts = [await newVhost(), await newVhost()].sort();
  for (const [priority, name] of ["b", "a"].entries()) {
    await api(`PUT policies/${vhosts[0]}/${name}`, { pattern: "x", priority, definition: { expires: 1_000 } });
    await api(`PUT users/${name}`, {});
    await api(`PUT permissions/${vhosts[priority]}/${name}`, { configure: "", write: "", read: "" });
  }
  assert.deepEqual(await json(`GET policies/${vhosts[0]}?columns=name`), [{ name: "b" }, { name: "a" }]);
  assert.deepEqual(await json("GET permissions?columns=user"), [{ user: "b" }, { user: "a" }]);
});

test("the health checks of listeners name what they have found", async () => {
  assert.deepEqual(await json(`GET health/checks/port-listener/${port}`), { status: "ok", port });
  assert.deepEqual((await json("GET health/checks/port-listener/1")).ports.at(-1), port);
  assert.deepEqual((await json("GET health/checks/protocol-listener/amqp")).protocols, ["amqp", "http"]);
});

test("a get of no message is no error, even for a stream", async () => {
  const vhost = await newVhost();
  await api(`PUT queues/${vhost}/log`, { arguments: { "x-queue-type": "stream" } });
  assert.deepEqual((await api(`POST queues/${vhost}/log/get`, { count: 0, ackmode: "ack_requeue_true" })).json, []);
});

test("whatever is accepted without an effect leaves a warning", async () => {
  const vhost = await newVhost({ tracing: true, protected_from_deletion: true, default_queue_type: "fast" });
  await api(`PUT policies/${vhost}/ha`, { pattern: "^x", definition: { "ha-mode": "all", expires: 1_000 } });
  await api(`PUT queues/${vhost}/q`, { arguments: { "x-message-deduplication": true } });
  await api("PUT users/early", { password: "long-secret", permissions: {}, administrator: true });
  const message = { routing_key: "", payload: "plain text!", payload_encoding: "base64" };
  await api(`POST exchanges/${vhost}/amq.default/publish`, message);
  const client = await cluster().raw(1, { vhost });
  await client.call(1, "basic.consume", { queue: "q", arguments: [["x-stream-offset", textField("first")]] });
  assert.deepEqual(
    cluster()
      .brokers.logOf(1)
      .flatMap((line) => Reflect.get(line, "ignored") ?? []),
    [
      "the field tracing",
      "the field protected_from_deletion",
      "an unknown default_queue_type",
      'the policy key "ha-mode"',
      "the argument x-message-deduplication",
      "the field permissions",
      "the field administrator",
      "characters of a payload that are not base64",
      "the argument x-stream-offset",
    ],
  );
});

test("a connection of a broker that does not answer is not reported as closed", async () => {
  const vhost = await newVhost();
  await cluster().raw(3, { vhost });
  const [{ name }] = await json(`GET vhosts/${vhost}/connections`);
  await cluster().brokers.broker(3).stop();
  for (const method of ["GET", "DELETE"]) assert.equal((await api(`${method} connections/${name}`)).status, 503);
});
