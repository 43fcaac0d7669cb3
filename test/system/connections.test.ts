/** The list of connections with real sockets, TLS and logins. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { credentials } from "@grpc/grpc-js";
import type { ConnectionDescription, ConnectionPage, Quire } from "../../src/client/index.ts";
import { FetchClient } from "../../src/protocols/kafka/tools/wire-client/generated/fetch.ts";
import { KafkaConnection } from "../../src/protocols/kafka/tools/wire-client/kafka-connection.ts";
import { saslLogin } from "../../src/protocols/kafka/tools/wire-client/sasl-login.ts";
import { serveApi } from "../console/api/harness.ts";
import { refusal } from "../support/refusals.ts";
import { SecuredCluster } from "../support/secured-cluster.ts";
import { Stubs } from "../support/stubs.ts";
import { until, WAIT_MS_MAX } from "../support/until.ts";

const PASSWORD = "a long password";
let cluster: SecuredCluster;
let admin: Quire;
let ca: Buffer;

before(async () => {
  cluster = await SecuredCluster.start(["--kafka-listen", "localhost:0"]);
  admin = await cluster.connect({ tls: cluster.adminTls });
  await cluster.untilComplete(admin);
  ca = readFileSync(cluster.caFile);
  await admin.topic("orders").create({ partitions: 1 });
  await admin.security.changeRules({
    add: [{ principal: "user:*", deny: false, operation: "read", resource: "topic", name: "orders" }],
  });
  for (const user of ["ada", "bob"]) await admin.security.createUser(user, { password: PASSWORD });
});
after(() => cluster[Symbol.asyncDispose]());

/** Waits for the connection, because a busy broker may miss a list. */
async function listed(clientId: string): Promise<ConnectionDescription> {
  let found: ConnectionDescription | undefined;
  await until(async () => {
    [found] = (await admin.connections().list({ clientId })).items;
    return found !== undefined;
  });
  return found ?? assert.fail();
}

/** Repeats the request, because its bytes no longer count after a stall. */
async function listedWithRates(clientId: string, request: () => Promise<unknown>): Promise<ConnectionDescription> {
  await until(async () => {
    await request();
    const { bytesIn, bytesOut, requests } = await listed(clientId);
    return bytesIn > 0 && bytesOut > 0 && requests > 0;
  });
  return await listed(clientId);
}

async function openKafka(clientId: string): Promise<KafkaConnection> {
  const address = String(cluster.logOf(2).find(({ msg }) => msg === "serving")?.["kafkaAddress"]);
  const connection = await KafkaConnection.open(address, { tls: { ca }, clientId, timeoutMs: WAIT_MS_MAX });
  await saslLogin(connection, { mechanism: "PLAIN", user: "ada", password: PASSWORD });
  return connection;
}

test("a Kafka consumer is listed as harmless text, and closed with a line in the audit log", async () => {
  const clientId = "till\u001b[2J\u009b";
  const connection = await openKafka(clientId);
  assert.equal((await listed(clientId)).user, "ada", "a login shows before the first request");
  const topics = ["orders", "salaries"].map((topic) => ({ topic, partitions: [{ partition: 0 }] }));
  const { id, address } = await listedWithRates(clientId, () => connection.send(FetchClient, 12, { topics }));

  const text = await cluster.succeed([
    "connection",
    "list",
    "--protocol",
    "kafka",
    "--topic",
    "orders",
    "--sort",
    "rate",
  ]);
  assert.match(
    text,
    new RegExp(
      `^CONNECTION .*\n${id} +kafka +yes +ada \\(password\\) +till\u{FFFD}\\[2J\u{FFFD} .* topic orders\n$`,
      "u",
    ),
  );
  const json = await cluster.succeed(["connection", "list", "--user", "ada", "--broker", "2", "--json"]);
  assert.deepEqual([JSON.parse(json).connections[0].clientId, /[^\n -~]/.test(json)], [clientId, false]);
  assert.match(await cluster.succeed(["connection", "list", "--limit", "1"]), /\nShowing 1 of \d+ connections/);
  assert.equal((await cluster.quire(["connection", "list", "--user", ""])).code, 2);

  assert.equal(await cluster.succeed(["connection", "close", id]), `Connection ${id} is closed.\n`);
  await connection.closed;
  assert.equal((await cluster.quire(["connection", "close", id])).code, 4);
  const closes = () => cluster.audited().filter(({ method }) => String(method).endsWith("CloseConnection"));
  await until(() => closes().length === 2);
  assert.deepEqual(closes().find(({ outcome }) => outcome === "OK")?.["object"], {
    id,
    protocol: "kafka",
    address,
    user: "ada",
    clientId,
  });
});

test("a gRPC connection shows all its users, who may not close it, and its stream learns why it ends", async (t) => {
  const stubs = new Stubs(
    cluster.addresses[2] ?? "",
    { "grpc.use_local_subchannel_pool": 1 },
    credentials.createSsl(ca),
  );
  t.after(() => stubs.close());
  const as = (user: string) => ({
    authorization: `Basic ${Buffer.from(`${user}:${PASSWORD}`).toString("base64")}`,
    "quire-client-id": "proxy",
  });
  await stubs.ask("ClusterService.GetMetadata", {}, { metadata: as("bob") });
  const stream = stubs.open("ClusterService.WatchMetadata", {}, as("ada"));
  await stream.next();
  const request = () => stubs.ask("ClusterService.GetMetadata", {}, { metadata: as("ada") });
  const { id, nodeId, protocol, tls, user, credential, otherUsers } = await listedWithRates("proxy", request);
  assert.deepEqual(
    { nodeId, protocol, tls, user, credential, otherUsers },
    { nodeId: 3, protocol: "grpc", tls: true, user: "ada", credential: "password", otherUsers: ["bob"] },
  );
  await refusal("PERMISSION_DENIED", () =>
    stubs.ask("ConnectionService.CloseConnection", { id }, { metadata: as("ada") }),
  );

  await admin.connections().close(id);
  assert.match(String(await stream.endsWith("BROKER_UNREACHABLE")), /an administrator has closed this connection/);
});

test("the console searches and closes connections", async (t) => {
  const connection = await openKafka("Scanner");
  const { id } = await listed("Scanner");
  const api = await serveApi(t, admin);
  await until(
    async () =>
      ((await api.get("/connections?contains=scan&order=bytesIn")).json as ConnectionPage).items[0]?.id === id,
  );
  assert.deepEqual(
    [(await api.get(`/connections/${id}/close`)).status, (await api.post("/connections/none/close", {})).status],
    [405, 400],
  );
  assert.equal((await api.post(`/connections/${id}/close`, {})).status, 200);
  await connection.closed;
});
