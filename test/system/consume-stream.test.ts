/** The parts of Consume that need real connections. The scenarios of the simulation have the rest. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { gzipSync } from "node:zlib";
import type { QuireError } from "../../src/base/errors.ts";
import type { Quire } from "../../src/client/index.ts";
import { batchOf } from "../support/batches.ts";
import { InProcessCluster } from "../support/in-process-cluster.ts";
import { listed, type Message, type Stream, Stubs } from "../support/stubs.ts";
import { TcpProxy } from "../support/tcp-proxy.ts";

let cluster: InProcessCluster;
let quire: Quire;
let broker: Stubs;
before(async () => {
  cluster = await InProcessCluster.start({ brokers: 1 });
  quire = await cluster.connect();
  broker = new Stubs(cluster.addresses[0] as string);
});
after(async () => {
  broker.close();
  await cluster[Symbol.asyncDispose]();
});

/** Opens a stream for the topic and the group of this name. */
function open(name: string, fields: Message = {}, stubs = broker): Stream {
  const stream = stubs.open("GroupService.Consume", undefined, { "quire-client-id": name });
  stream.send({ open: { group: name, topics: [name], ...fields } });
  return stream;
}

const all = (stream: Stream, list: string): Message[] => stream.received.flatMap((message) => message[list]);
const valuesOf = (stream: Stream): string[] => all(stream, "records").map(({ value }) => String(value));
const reportAll = (stream: Stream): Stream => {
  stream.call.on("data", ({ position }: Message) => position && stream.send({ processed: [position] }));
  return stream;
};

test("a client whose machine vanishes loses its partition, although its connection never closes", async (context) => {
  await quire.topic("vanished").create({ partitions: 1 });
  await quire.topic("vanished").send(1);
  const proxy = await TcpProxy.start(Number(cluster.addresses[0]?.split(":")[1]));
  const stubs = new Stubs(proxy.address);
  context.after(async () => {
    stubs.close();
    await proxy.close();
  });
  const vanishing = open("vanished", { memberId: "a", sessionTimeoutMs: 1_000 }, stubs);
  await vanishing.until(() => valuesOf(vanishing).length === 1);
  const other = open("vanished");

  proxy.freeze();

  await other.until(() => valuesOf(other).length === 1);
  other.call.cancel();
});

test("an unreadable batch ends the stream after the earlier records are committed, unless the member skips it", async () => {
  const topic = quire.topic("damaged");
  await topic.create({ partitions: 1 });
  await topic.send(1);
  const { body } = batchOf(["x"]);
  const batch = { recordCount: 2, compression: 1, uncompressedBytes: body.length, records: gzipSync(body) };
  const produce = broker.open("ProduceService.Produce");
  produce.send({ batches: [{ correlationId: 1, topic: "damaged", batch: { ...batch, baseTimestampMs: Date.now() } }] });
  await produce.next();
  produce.call.end();
  await topic.send(2);

  const strict = reportAll(open("damaged"));
  const { details } = listed((await strict.endsWith("CORRUPT_BATCH")) as QuireError);
  assert.deepEqual([valuesOf(strict), details["topic"], Number(details["nextOffset"])], [["1"], "damaged", 3]);

  const skipping = open("damaged", { skipUnreadable: true });
  await skipping.until(() => valuesOf(skipping).length > 0);
  const [{ position, nextOffset, reason }] = all(skipping, "skipped");
  assert.deepEqual([valuesOf(skipping), position.offset, nextOffset, reason], [["2"], 1, 3, "CORRUPT_BATCH"]);
  skipping.call.cancel();
});

test("a quota paces the records of a member, whose connection is listed with its group and its topic", async () => {
  await quire.topic("paced").create({ partitions: 1 });
  await quire.topic("paced").sendAll(Array.from({ length: 400 }, (_, at) => at));
  await quire.security.setQuota({ clientId: "paced", recordsOutPerSecond: 50 });
  const stream = open("paced");

  await stream.until(() => stream.received.some(({ throttle }) => throttle?.quota === "records_out_per_second"));

  assert.ok(stream.received.every(({ records }) => records.length <= 50));
  const { connections } = await broker.ask("ConnectionService.ListConnections", {});
  const subscriptions = connections.flatMap((connection: Message) => connection.subscriptions);
  assert.ok(subscriptions.some(({ group }: Message) => group === "paced"));
  assert.ok(subscriptions.some(({ topic }: Message) => topic === "paced"));
  stream.call.cancel();
});

test("an invalid message ends the stream, and the error names its field", async () => {
  const held = { processed: { topic: "paced", generation: 1 } };
  for (const [field, request] of Object.entries({
    "open.start": { open: { start: { offset: 0 } } },
    "open.max_records": { open: { maxRecords: 100_001 } },
    "open.session_timeout_ms": { open: { sessionTimeoutMs: 1 } },
    "open.held": { open: { memberId: "a", held: [held, held] } },
    "processed[0].offset": { open: {}, processed: [{ ...held.processed, offset: -1 }] },
  })) {
    const stream = broker.open("GroupService.Consume");
    stream.send({ ...request, open: { group: "invalid", topics: ["paced"], ...request.open } });
    assert.equal((await stream.endsWith("INVALID_FIELD"))?.fields[0]?.field, field);
  }
  await open("missing").endsWith("TOPIC_NOT_FOUND");
});
