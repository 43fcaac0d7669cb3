/** On real sockets, with TLS and logins. The contract suite has what all protocols promise. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { connect } from "node:tls";
import { portOf, splitAddress } from "../../../../../src/base/address.js";
import { ContractCluster } from "../../../../support/contract-cluster.js";
import { until } from "../../../../support/until.js";
import { RemotingClient, type RemotingOptions } from "../../support/remoting-client.js";

let cluster: ContractCluster;
const clients: RemotingClient[] = [];
before(async () => {
  cluster = await ContractCluster.start();
});
after(async () => {
  for (const client of clients) client.close();
  await cluster?.[Symbol.asyncDispose]();
});

async function open(port: string, options?: RemotingOptions): Promise<RemotingClient> {
  const address = splitAddress(await cluster.addressOf(1, port));
  const client = new RemotingClient(connect({ ...address, ca: cluster.ca }), options);
  clients.push(client);
  return client;
}

test("readers and writers get a route, only writers send, and the list of connections names their users", async () => {
  const { security } = cluster.admin;
  await cluster.admin.topic("shop.orders").create({ partitions: 1 });
  for (const [user, operation, name, codes] of [
    ["writer", "write", "shop.*", [0, 0]],
    ["reader", "read", "shop.*", [0, 16]],
    ["other", "write", "orders", [16, 16]],
  ] as const) {
    await security.createUser(user);
    await security.changeRules({ add: [{ principal: `user:${user}`, operation, resource: "topic", name }] });
    const client = await open("remoting", { key: await security.createToken({ user, accessKey: true }) });
    assert.deepEqual([(await client.route("shop%orders")).code, (await client.send("shop%orders", "1")).code], codes);
  }
  await until(async () => {
    const { items } = await cluster.admin.connections().list({ protocol: "remoting" });
    return `${items.map(({ user }) => user).sort()}` === "other,reader,writer";
  });
});

test("a client at a gRPC port is told the right port", async () => {
  for (const port of ["grpc", "rocketmq"]) {
    const { code, remark } = await (await open(port)).route("orders");
    assert.equal(code, 1);
    assert.match(
      remark,
      new RegExp(
        `use (port ${portOf(await cluster.addressOf(1, "remoting"))}|another port) \\(rocketmq.remotingListen`,
      ),
    );
  }
});
