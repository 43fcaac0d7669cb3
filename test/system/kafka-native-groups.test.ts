/** Quire's own groups as a Kafka tool with few permissions sees them, on three brokers. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import type { Quire } from "../../src/client/index.ts";
import type { ClientCodec } from "../../src/protocols/kafka/protocol/api-codec.ts";
import { ErrorCode } from "../../src/protocols/kafka/protocol/error-codes.ts";
import { DescribeGroupsClient } from "../../src/protocols/kafka/tools/wire-client/generated/describe-groups.ts";
import { ListGroupsClient } from "../../src/protocols/kafka/tools/wire-client/generated/list-groups.ts";
import { OffsetCommitClient } from "../../src/protocols/kafka/tools/wire-client/generated/offset-commit.ts";
import {
  OffsetFetchClient,
  type OffsetFetchRequest,
} from "../../src/protocols/kafka/tools/wire-client/generated/offset-fetch.ts";
import { SaslAuthenticateClient } from "../../src/protocols/kafka/tools/wire-client/generated/sasl-authenticate.ts";
import { SaslHandshakeClient } from "../../src/protocols/kafka/tools/wire-client/generated/sasl-handshake.ts";
import { KafkaConnection } from "../../src/protocols/kafka/tools/wire-client/kafka-connection.ts";
import { decodeAssignment } from "../protocols/kafka/listener/consumer-protocol.ts";
import { NODE_IDS, SecuredCluster } from "../support/secured-cluster.ts";
import { until, WAIT_MS_MAX } from "../support/until.ts";

const ORDERS = [{ name: "orders", partitionIndexes: [0, 1, 2] }];
let cluster: SecuredCluster;
let token: string;
let admin: Quire;
const connections: KafkaConnection[] = [];
const members: AsyncDisposable[] = [];

before(async () => {
  cluster = await SecuredCluster.start(["--kafka-listen", "localhost:0"]);
  admin = await cluster.connect({ tls: cluster.adminTls });
  await cluster.untilComplete(admin);
  const rule = { principal: "user:*", operation: "read" } as const;
  await admin.security.changeRules({
    add: [
      { ...rule, resource: "topic", name: "orders" },
      { ...rule, resource: "group", name: "shop-*" },
    ],
  });
  await admin.security.createUser("exporter");
  const { secret } = await admin.security.createToken({ user: "exporter" });
  for (const name of ["orders", "salaries"]) {
    const topic = admin.topic(name);
    await topic.create({ partitions: 3 });
    for (const partition of [0, 0, 0, 1, 2]) await topic.send("job", { partition });
    members.push(await topic.consume("shop-billing", () => {}, { from: "earliest" }));
    members.push(
      await topic.work("shop-mailer", (_, job) => (job.offset === 1 ? job.retryAfter(3_600_000) : undefined)),
    );
    members.push(await topic.work(name === "orders" ? "audit" : "shop-payroll", () => {}));
  }
  token = secret;
  await reconnect();
});

async function reconnect(): Promise<void> {
  for (const connection of connections.splice(0)) connection.close();
  for (const nodeId of NODE_IDS) {
    const address = String(cluster.logOf(nodeId).find(({ msg }) => msg === "serving")?.["kafkaAddress"]);
    const connection = await KafkaConnection.open(address, {
      tls: { ca: readFileSync(cluster.caFile) },
      timeoutMs: WAIT_MS_MAX,
    });
    connections.push(connection);
    await connection.send(SaslHandshakeClient, 1, { mechanism: "PLAIN" });
    await connection.send(SaslAuthenticateClient, 2, { authBytes: Buffer.from(`\0token\0${token}`) });
  }
}

after(async () => {
  for (const connection of connections) connection.close();
  await Promise.all(members.map((member) => member[Symbol.asyncDispose]()));
  await cluster[Symbol.asyncDispose]();
});

const askAll = <Request, Response>(api: ClientCodec<Request, Response>, version: number, request: NoInfer<Request>) =>
  Promise.all(connections.map((connection) => connection.send(api, version, request)));

/** Coordinators may move at any time, and commits take a moment. */
async function eventually(look: () => Promise<string[]>, expected: string[]): Promise<void> {
  let seen: string[] = [];
  const matches = async (): Promise<boolean> => {
    seen = (await look()).sort();
    return isDeepStrictEqual(seen, expected);
  };
  await until(matches).finally(() => assert.deepEqual(seen, expected));
}

const listed = (typesFilter: string[]) => async () =>
  (await askAll(ListGroupsClient, 5, { typesFilter })).flatMap(({ groups }) =>
    groups.map((group) => `${group.groupId} ${group.protocolType} ${group.groupState}`),
  );

const offsets = (version: number, request: OffsetFetchRequest) => async () =>
  (await askAll(OffsetFetchClient, version, request))
    .flatMap(({ topics }) => topics)
    .filter(({ partitions }) => partitions.every(({ errorCode }) => errorCode === 0))
    .map(({ name, partitions }) => `${name} ${partitions.map(({ committedOffset }) => committedOffset)}`);

test("each visible group is listed once, in a cluster that never had a Kafka group", async () => {
  await eventually(listed([]), ["shop-billing consumer Stable", "shop-mailer consumer Stable"]);
  await eventually(listed(["Share"]), ["shop-mailer share Stable"]);
});

test("a consumer group has its committed offsets, and a queue group those of its first unfinished jobs, in the visible topics", async () => {
  await eventually(offsets(7, { groupId: "shop-billing", topics: null }), ["orders 3,1,1"]);
  await eventually(offsets(7, { groupId: "shop-mailer", topics: null }), ["orders 1,1,1"]);
  await eventually(
    offsets(1, { groupId: "shop-billing", topics: [...ORDERS, { name: "salaries", partitionIndexes: [0] }] }),
    ["orders 3,1,1"],
  );
  assert.equal(
    (await askAll(OffsetFetchClient, 7, { groupId: "audit", topics: null }))[0]?.errorCode,
    ErrorCode.GROUP_AUTHORIZATION_FAILED,
  );
});

test("members are described with their visible partitions", async () => {
  const described = async () =>
    (await askAll(DescribeGroupsClient, 5, { groups: ["shop-billing", "shop-mailer", "shop-payroll", "audit"] }))
      .flatMap(({ groups }) =>
        groups.flatMap((group) =>
          group.members.map((member) => ({ ...group, ...decodeAssignment(member.memberAssignment) })),
        ),
      )
      .map(
        ({ groupId, assignedPartitions }) =>
          `${groupId}:${assignedPartitions?.map(({ topic, partitions }) => `${topic} ${partitions}`)}`,
      );
  await eventually(described, ["shop-billing:", "shop-billing:orders 0,1,2", "shop-mailer:"]);
});

test("a Kafka consumer with the same group id inherits no offsets, and its commit of version 0 or 1 hides the Quire group", async () => {
  const groupId = "shop-billing";
  await eventually(offsets(7, { groupId, topics: ORDERS, requireStable: true }), ["orders -1,-1,-1"]);
  await reconnect();
  await eventually(offsets(1, { groupId, topics: ORDERS }), ["orders -1,-1,-1"]);
  for (const version of [0, 1]) {
    const committed = async () => {
      await askAll(OffsetCommitClient, version, {
        groupId,
        topics: [{ name: "orders", partitions: [{ committedOffset: version + 1 }] }],
      });
      return await offsets(version, { groupId, topics: ORDERS })();
    };
    await eventually(committed, [`orders ${version + 1},-1,-1`]);
  }
  await eventually(listed([]), ["shop-billing  Empty", "shop-mailer consumer Stable"]);
});
