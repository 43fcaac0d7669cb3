/** Whatever a client sends to the Kafka listener of a real broker costs at most its own connection. */
import assert from "node:assert/strict";
import { connect, type Socket } from "node:net";
import { after, before, test } from "node:test";
import { encodeRequest, LENGTH_BYTES } from "../../src/protocols/kafka/protocol/headers.ts";
import { ApiVersionsClient } from "../../src/protocols/kafka/tools/wire-client/generated/api-versions.ts";
import { MetadataClient } from "../../src/protocols/kafka/tools/wire-client/generated/metadata.ts";
import type { KafkaConnection } from "../../src/protocols/kafka/tools/wire-client/kafka-connection.ts";
import { kafkaRequests } from "../fuzz/kafka-targets.ts";
import { drawFrom, mutate } from "../fuzz/mutator.ts";
import { seeds } from "../fuzz/seeds.ts";
import { KafkaCluster } from "../support/kafka-cluster.ts";
import { until } from "../support/until.ts";

/** A request may ask the broker to wait, as Fetch and JoinGroup do. Its connection is closed after this time. */
const PATIENCE_MS = 300;
const DAMAGED_PER_SEED = 100;

let cluster: KafkaCluster;
let bystander: KafkaConnection;
before(async () => {
  cluster = await KafkaCluster.start({ brokers: 1 });
  bystander = await cluster.connect();
  await cluster.quire.topic("bystander").create();
});
after(() => cluster[Symbol.asyncDispose]());

const REQUEST = Buffer.concat(
  encodeRequest(
    MetadataClient,
    { apiVersion: 12, correlationId: 1, clientId: "c" },
    { topics: [{ name: "bystander" }] },
  ),
);

function send(bytes: Buffer): Socket {
  const [host = "", port] = cluster.address(1).split(":");
  const socket = connect({ host, port: Number(port) }).on("error", () => {});
  socket.write(bytes);
  return socket.resume();
}

function withLength(message: Buffer, length = message.length): Buffer {
  const framed = Buffer.concat([Buffer.alloc(LENGTH_BYTES), message]);
  framed.writeInt32BE(length);
  return framed;
}

/** Sends each request on a connection of its own, and waits for its response or the end of the connection. */
async function sendEach(requests: readonly Buffer[]): Promise<void> {
  for (let first = 0; first < requests.length; first += 50) {
    const sockets = requests.slice(first, first + 50).map(send);
    for (const socket of sockets)
      socket.on("data", () => socket.destroy()).setTimeout(PATIENCE_MS, () => socket.destroy());
    await Promise.all(sockets.map((socket) => new Promise((resolve) => socket.once("close", resolve))));
  }
}

async function assertUnharmed(): Promise<void> {
  const errors = cluster.brokers.logOf(1).filter(({ level }) => level === "error" || level === "fatal");
  assert.deepEqual(errors, []);
  const { topics } = await bystander.send(MetadataClient, 12, { topics: [{ name: "bystander" }] });
  assert.equal(topics[0]?.partitions[0]?.leaderId, 1);
  await cluster.quire.topic("bystander").send("still served");
}

test("a wrong length, an unknown API and an unknown version close the connection without a response", async () => {
  const message = REQUEST.subarray(LENGTH_BYTES);
  const changed = (at: number, value: number): Buffer => {
    const copy = Buffer.from(message);
    copy.writeInt16BE(value, at);
    return withLength(copy);
  };
  const lengths = [-1, 0, 3, message.length - 5, 2 ** 31 - 1].map((length) => withLength(message, length));
  const sockets = [...lengths, changed(0, 999), changed(0, -1), changed(2, 99), changed(2, -1), changed(8, 30_000)].map(
    send,
  );
  await until(() => sockets.every(({ destroyed }) => destroyed), "the broker has closed the connections");
  assert.deepEqual(new Set(sockets.map(({ bytesRead }) => bytesRead)), new Set([0]));
  await assertUnharmed();
});

test("half a message holds up no other connection, and is answered when its rest arrives", async () => {
  const cuts = [1, LENGTH_BYTES, LENGTH_BYTES + 1, REQUEST.length - 1];
  const [waiting = [], abandoned = []] = [0, 1].map(() => cuts.map((cut) => send(REQUEST.subarray(0, cut))));
  for (const socket of abandoned) socket.end();
  await until(() => abandoned.every(({ destroyed }) => destroyed), "the broker has closed the abandoned connections");
  await assertUnharmed();
  for (const [at, socket] of waiting.entries()) socket.write(REQUEST.subarray(cuts[at]));
  await until(() => waiting.every(({ bytesRead }) => bytesRead > 0), "the completed requests are answered");
  for (const socket of waiting) socket.destroy();
});

test("requests of all versions with random values, intact or damaged, do no harm", async () => {
  await cluster.quire.topic("orders").create();
  const valid = await kafkaRequests();
  await sendEach(valid);
  await assertUnharmed();
  const messages = valid.map((request) => request.subarray(LENGTH_BYTES));
  for (const seed of seeds) {
    const draw = drawFrom(seed);
    await sendEach(Array.from({ length: DAMAGED_PER_SEED }, () => withLength(mutate(messages, draw))));
    await assertUnharmed();
  }
  assert.equal((await (await cluster.connect()).send(ApiVersionsClient, 0, {})).errorCode, 0);
});
