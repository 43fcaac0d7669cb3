/** The answers of release 0.4.0, which `amqp.exactManagement` changes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { freePorts } from "../../../../../src/tools/local-cluster/free-ports.ts";
import { sharedCluster } from "../../support/amqp-cluster.ts";
import { callApi } from "./call-api.ts";

const [port = 0] = await freePorts(1);
const FLAGS = ["--amqp-management-listen", `127.0.0.1:${port}`, "--compatibility", "0.4"];
const cluster = sharedCluster({ flagsOf: (nodeId) => (nodeId === 1 ? FLAGS : []) });

const api = (line: string, body?: object) => callApi({ port }, line, body);

test("with the defaults of 0.4, a channel has the name of its client's address", async () => {
  const client = await cluster().raw(1);
  const { queue } = await client.call(1, "queue.declare", { exclusive: true });
  await client.call(1, "basic.consume", { queue });
  const [{ channel_details: channel }] = (await api("GET consumers")).json;
  const address = `127.0.0.1:${channel.peer_port}`;
  assert.deepEqual([channel.connection_name, channel.name], [address, `${address} (1)`]);
});

test("with the defaults of 0.4, policies are listed by name, and a denial is spelled like a failed login", async () => {
  for (const [priority, name] of ["b", "a"].entries())
    await api(`PUT policies/%2F/${name}`, { pattern: "x", priority, definition: { expires: 1_000 } });
  assert.deepEqual((await api("GET policies?columns=name")).json, [{ name: "a" }, { name: "b" }]);
  assert.equal((await api("POST bindings/%2F/e/amq.topic/e/amq.default")).json.error, "not_authorized");
});
