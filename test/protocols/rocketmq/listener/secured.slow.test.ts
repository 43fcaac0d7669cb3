/** On real sockets, with TLS and logins. The contract suite has what all protocols promise. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { connect } from "node:tls";
import { credentials } from "@grpc/grpc-js";
import { portOf, splitAddress } from "../../../../src/base/address.ts";
import { AddressScheme, protoTimeOf } from "../../../../src/protocols/rocketmq/listener/messages.ts";
import { dialWith } from "../../../../src/wire/channel/grpc-channel.ts";
import { clientChannelOptions } from "../../../../src/wire/channel-options.ts";
import { ContractCluster } from "../../../support/contract-cluster.ts";
import { until } from "../../../support/until.ts";
import { codeOf, RawClient } from "../support/raw-client.ts";
import { RemotingClient, type RemotingOptions } from "../support/remoting-client.ts";
import { signedHeaders } from "../support/signed-headers.ts";

const HOUR_MS = 3_600_000;
const endpoints = { scheme: AddressScheme.DOMAIN_NAME, addresses: [{ host: "proxy.example", port: 443 }] };

let cluster: ContractCluster;
const clients: RemotingClient[] = [];
before(async () => {
  cluster = await ContractCluster.start();
  await cluster.admin.topic("shop.orders").create({ partitions: 1 });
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

test("gRPC: readers and writers get a route, only writers send and recall, and rules apply to every spelling of a name", async (t) => {
  const security = cluster.admin.security;
  const channel = dialWith(credentials.createSsl(cluster.ca))(
    await cluster.addressOf(1, "rocketmq"),
    // On Node 26, grpc-js cannot use TLS with an IP address as the name.
    { ...clientChannelOptions, "grpc.ssl_target_name_override": "localhost" },
  );
  t.after(() => channel.close());
  const topic = { resourceNamespace: "shop", name: "orders" };
  const messages = [
    {
      topic: { name: "shop%orders" },
      body: Buffer.from("a"),
      systemProperties: { messageId: "a", deliveryTimestamp: protoTimeOf(Date.now() + HOUR_MS) },
    },
  ];
  let recallHandle: string | undefined;
  for (const [user, operation, name, codes] of [
    ["writer", "write", "shop.*", "OK OK OK"],
    ["reader", "read", "shop.*", "OK FORBIDDEN FORBIDDEN"],
    ["other", "write", "orders", "FORBIDDEN FORBIDDEN FORBIDDEN"],
  ] as const) {
    await security.createUser(user);
    await security.changeRules({ add: [{ principal: `user:${user}`, operation, resource: "topic", name }] });
    const client = new RawClient(
      channel,
      { wallMs: Date.now },
      { headers: signedHeaders(await security.createToken({ user, accessKey: true }), Date.now()) },
    );
    const [route, sent] = [
      await client.call("QueryRoute", { topic, endpoints }),
      await client.call("SendMessage", { messages }),
    ];
    recallHandle ??= sent.entries[0]?.recallHandle;
    assert.equal(
      [route, sent, await client.call("RecallMessage", { topic, recallHandle })].map(codeOf).join(" "),
      codes,
      user,
    );
  }
});

test("Remoting: readers and writers get a route, only writers send, and the list of connections names their users", async () => {
  const { security } = cluster.admin;
  for (const [user, operation, name, codes] of [
    ["sender", "write", "shop.*", [0, 0]],
    ["puller", "read", "shop.*", [0, 16]],
    ["outsider", "write", "orders", [16, 16]],
  ] as const) {
    await security.createUser(user);
    await security.changeRules({ add: [{ principal: `user:${user}`, operation, resource: "topic", name }] });
    const client = await open("remoting", { key: await security.createToken({ user, accessKey: true }) });
    assert.deepEqual([(await client.route("shop%orders")).code, (await client.send("shop%orders", "1")).code], codes);
  }
  await until(async () => {
    const { items } = await cluster.admin.connections().list({ protocol: "remoting" });
    return `${items.map(({ user }) => user).sort()}` === "outsider,puller,sender";
  });
});

test("a Remoting client at a gRPC port is told the right port", async () => {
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
