import assert from "node:assert/strict";
import { test } from "node:test";
import { type ChannelModel, connect } from "amqplib";
import { freePorts } from "../../../../../src/tools/local-cluster/free-ports.ts";
import { sharedCluster, uniqueName } from "../../support/amqp-cluster.ts";
import { callApi } from "./call-api.ts";

const [port = 0] = await freePorts(1);
const cluster = sharedCluster({
  flags: ["--auth-mode", "optional", "--auth-allow-plaintext", "true"],
  flagsOf: (nodeId) => (nodeId === 1 ? ["--amqp-management-listen", `127.0.0.1:${port}`] : []),
});

async function api(line: string, body?: object) {
  const answer = await callApi({ port }, line, body);
  assert.ok(answer.status < 300, `${line}: ${JSON.stringify(answer)}`);
  return answer.json;
}

async function newVhost(limit: string, value: number): Promise<string> {
  const vhost = uniqueName("vhost");
  await api(`PUT vhosts/${vhost}`);
  await api(`PUT vhost-limits/${vhost}/${limit}`, { value });
  return vhost;
}

test("max-connections of a virtual host counts on all brokers, and a closed connection makes room", async () => {
  const vhost = await newVhost("max-connections", 3);
  const first = await cluster().connect(1, vhost);
  const burst = await Promise.allSettled([2, 2, 2, 2].map((nodeId) => cluster().connect(nodeId, vhost)));
  assert.equal(burst.filter(({ status }) => status === "fulfilled").length, 2);
  await assert.rejects(cluster().raw(3, { vhost }), /connection limit \(3\) is reached/);
  await cluster().connect(3);
  await first.close();
  await cluster().connect(3, vhost);
  await api(`DELETE vhost-limits/${vhost}/max-connections`);
  await cluster().connect(3, vhost);
});

test("max-queues counts stored queues and the temporary ones of all brokers, and existing queues stay usable", async () => {
  const vhost = await newVhost("max-queues", 2);
  const owner = await cluster().connect(2, vhost);
  await (await owner.createChannel()).assertQueue("", { exclusive: true });
  const declare = async (name: string, exclusive = false) =>
    await (await cluster().channel(3, vhost)).assertQueue(name, { exclusive });
  await declare("first");
  const refusal = { code: 406, message: /queue limit in vhost '.*' \(2\) is reached/ };
  await assert.rejects(declare("second"), refusal);
  await assert.rejects(declare("", true), refusal);
  await declare("first");
  await owner.close();
  await declare("second");
});

test("a user's connections and channels count on all brokers, and the limits end with the user", async (t) => {
  const user = { name: "capped", password: "long-secret", limits: { "max-connections": 2 } };
  await api("POST definitions", { users: [user], permissions: [{ user: "capped", vhost: "/" }] });
  await api("PUT user-limits/capped/max-channels", { value: 2 });
  const value = { "max-connections": 2, "max-channels": 2 };
  assert.deepEqual(await api("GET user-limits"), [{ user: "capped", value }]);
  const logIn = async (nodeId: number): Promise<ChannelModel> => {
    const connection = await connect(`amqp://capped:long-secret@${cluster().address(nodeId)}`, { noDelay: true });
    t.after(() => connection.close().catch(() => {}));
    return connection.on("error", () => {});
  };
  const [one, two] = [await logIn(1), await logIn(2)];
  await assert.rejects(logIn(3));
  await one.createChannel();
  await (await two.createChannel()).close();
  await two.createChannel();
  const closed = new Promise<Error>((resolve) => two.once("error", resolve));
  await assert.rejects(two.createChannel());
  assert.match((await closed).message, /530 .*maximum allowed user limit of \(2\)/);
  await api("DELETE users/capped");
  await api("PUT users/capped", { password: "long-secret" });
  assert.deepEqual(await api("GET user-limits/capped"), []);
});

test("a user who may do everything in a virtual host cannot lift its limits", async () => {
  const vhost = await newVhost("max-queues", 1);
  const { security } = await cluster().brokers.connect();
  await api("PUT users/tenant", { password: "long-secret" });
  await security.changeRules({
    add: [{ principal: "user:tenant", deny: false, operation: "all", resource: "vhost", name: vhost }],
  });
  const status = async (line: string, body?: object) =>
    (await callApi({ port, auth: "tenant:long-secret" }, line, body)).status;
  assert.deepEqual(
    [
      await status(`DELETE vhost-limits/${vhost}/max-queues`),
      await status(`PUT vhosts/${vhost}`, { description: "a" }),
    ],
    [401, 204],
  );
});
