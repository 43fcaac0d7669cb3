import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { type ConfirmChannel, connect } from "amqplib";
import { freePorts } from "../../../../../src/tools/local-cluster/free-ports.js";
import { sharedCluster } from "../../support/amqp-cluster.js";
import { callApi } from "./call-api.js";

const [port = 0] = await freePorts(1);
const FLAGS: Readonly<Record<number, string[]>> = {
  1: ["--amqp-management-listen", `127.0.0.1:${port}`],
  2: ["--amqp-passive-declare-needs", "describe"],
};
const cluster = sharedCluster({
  flags: ["--auth-mode", "optional", "--auth-allow-plaintext", "true", "--auth-administrators", "root"],
  flagsOf: (nodeId) => FLAGS[nodeId] ?? [],
});
const api = (line: string, body?: object) => callApi({ port }, line, body);

/** Returns a function that runs an action on a new channel, and returns 200 or the code that closed the channel. */
async function logIn(t: TestContext, user: string, nodeId = 1) {
  const connection = await connect(`amqp://${user}:secret@${cluster().address(nodeId)}`, { noDelay: true });
  t.after(() => connection.close().catch(() => {}));
  connection.on("error", () => {});
  return async (action: (channel: ConfirmChannel) => Promise<unknown>): Promise<number> => {
    const channel = await connection.createConfirmChannel();
    let code = 200;
    channel.on("error", (error: Error & { code?: number }) => (code = error.code ?? 0));
    await action(channel).catch(() => {});
    return code;
  };
}

async function importPublisher(user: string, tags: readonly string[] = []): Promise<void> {
  const { status } = await api("POST definitions", {
    users: [{ name: user, password: "secret", tags }],
    permissions: [{ user, vhost: "/", write: "^amq\\.default$" }],
    queues: ["open", "hidden"].map((name) => ({ vhost: "/", name })),
  });
  assert.equal(status, 204);
}

async function deny(
  user: string,
  rule: { operation: "describe" | "write"; resource: "queue" | "exchange" | "vhost"; name: string },
) {
  const quire = await cluster().brokers.connect();
  await quire.security.changeRules({ add: [{ principal: `user:${user}`, deny: true, ...rule }] });
}

test("a passive declaration needs no rule, unless a denial or the setting says otherwise", async (t) => {
  await importPublisher("checker");
  await deny("checker", { operation: "describe", resource: "queue", name: "/:hidden" });
  await deny("checker", { operation: "describe", resource: "exchange", name: "/:amq.fanout" });
  const answers = async (nodeId: number) => {
    const run = await logIn(t, "checker", nodeId);
    return await Promise.all([
      ...["open", "absent", "hidden"].map((name) => run((channel) => channel.checkQueue(name))),
      ...["amq.topic", "amq.fanout"].map((name) => run((channel) => channel.checkExchange(name))),
    ]);
  };
  assert.deepEqual(await answers(1), [200, 404, 403, 200, 403]);
  assert.deepEqual(await answers(2), [403, 403, 403, 403, 403]);
});

test("only an impersonator may name another user in user-id, and a denial wins", async (t) => {
  await importPublisher("relay", ["impersonator"]);
  await importPublisher("boss", ["administrator"]);
  const publish = async (user: string) =>
    await (await logIn(t, user))((channel) => {
      channel.sendToQueue("open", Buffer.alloc(1), { userId: "other" });
      return channel.waitForConfirms();
    });
  assert.deepEqual([await publish("relay"), await publish("boss")], [200, 406]);
  await deny("relay", { operation: "write", resource: "vhost", name: "*" });
  assert.equal(await publish("relay"), 406);
});
