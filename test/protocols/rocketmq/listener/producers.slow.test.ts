import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { gzipSync } from "node:zlib";
import { partitionOfKey } from "../../../../src/base/algorithms/murmur2.ts";
import { stateKinds } from "../../../../src/installed/state-kinds.ts";
import {
  AddressScheme,
  Encoding,
  type Init,
  protoTimeOf,
  type SystemProperties,
} from "../../../../src/protocols/rocketmq/listener/messages.ts";
import { createBackup } from "../../../../src/tools/backup/create-backup.ts";
import { Destination } from "../../../../src/tools/backup/destination.ts";
import { planRestore } from "../../../../src/tools/backup/restore-plan.ts";
import { pointAt } from "../../../../src/tools/backup/restore-point.ts";
import { runRestore } from "../../../../src/tools/backup/run-restore.ts";
import { Findings } from "../../../../src/tools/mirror/findings.ts";
import { Mirror } from "../../../../src/tools/mirror/mirror.ts";
import { quireSource } from "../../../../src/tools/mirror/quire-source.ts";
import { topicChoice } from "../../../../src/tools/mirror/topic-choice.ts";
import { MemoryStore } from "../../../core/object-store/memory-store.ts";
import { FakeClock } from "../../../support/fake-clock.ts";
import { codeOf } from "../support/raw-client.ts";
import { startRocketmqCluster } from "../support/rocketmq-cluster.ts";

const HOUR_MS = 3_600_000;
const endpoints = { scheme: AddressScheme.DOMAIN_NAME, addresses: [{ host: "proxy.example", port: 443 }] };
const message = (name: string, messageId: string, system: Init<SystemProperties> = {}) => ({
  topic: { name },
  body: Buffer.from(JSON.stringify(messageId)),
  systemProperties: { messageId, ...system },
});

let mq: Awaited<ReturnType<typeof startRocketmqCluster>>;
before(async () => {
  mq = await startRocketmqCluster();
});
after(() => mq[Symbol.asyncDispose]());

const inAnHour = () => ({ deliveryTimestamp: protoTimeOf(mq.cluster.clock.now() + HOUR_MS) });
const send = async (...messages: ReturnType<typeof message>[]) =>
  (await mq.raw().ok("SendMessage", { messages })).entries;
const recall = (name: string, recallHandle = "", nodeId = 1) =>
  mq.raw(nodeId).call("RecallMessage", { topic: { name }, recallHandle });
/** Returns the jobs that a group runs now. */
async function work(topic: string, group: string): Promise<unknown[]> {
  const ran: unknown[] = [];
  const worker = await mq.quire.topic(topic).work(group, (value) => void ran.push(value), { concurrency: 1 });
  await mq.cluster.clock.advance(2_000);
  await worker.close();
  return ran;
}

test("a route has one queue at the client's own endpoints, and creates no topic", async () => {
  const request = { topic: { name: "shop%Orders" }, endpoints };
  assert.equal(codeOf(await mq.raw().call("QueryRoute", request)), "TOPIC_NOT_FOUND");
  await mq.quire.topic("shop.Orders").create({ partitions: 2 });
  const { messageQueues } = await mq.raw(2).ok("QueryRoute", request);
  assert.deepEqual(
    messageQueues.map(({ topic, id, broker }) => [topic?.name, id, broker?.id, broker?.endpoints?.addresses[0]?.port]),
    [["shop%Orders", 0, 0, 443]],
  );
  assert.equal(codeOf(await mq.raw().call("QueryRoute", { topic: request.topic })), "ILLEGAL_ACCESS_POINT");
});

test("the message group chooses the partition, each entry has its offset, and a refused batch writes nothing", async () => {
  const topic = mq.quire.topic<string>("fifo");
  await topic.create({ partitions: 3 });
  const good = message("fifo", "refused");
  const inflating = {
    ...message("fifo", "large", { bodyEncoding: Encoding.GZIP }),
    body: gzipSync(Buffer.alloc(1_000_000)),
  };
  const refused = [
    [],
    [good, message("fifo", "b", { tag: "|" })],
    [good, message("other", "b")],
    [message("other", "b")],
    Array(500).fill(inflating),
  ];
  const codes = await Promise.all(refused.map((messages) => mq.raw().call("SendMessage", { messages }).then(codeOf)));
  assert.deepEqual(codes, [
    "MESSAGE_CORRUPTED",
    "ILLEGAL_MESSAGE_TAG",
    "MESSAGE_CORRUPTED",
    "TOPIC_NOT_FOUND",
    "PAYLOAD_TOO_LARGE",
  ]);
  const groups = [..."abcdabcd"];
  const entries = await send(
    ...groups.map((messageGroup, at) => message("fifo", `${at}`, { messageGroup, queueId: at })),
  );
  const stored: string[] = [];
  for await (const { value, partition, offset } of topic.read({ from: "earliest", to: "latest" }))
    stored.push(`${value} ${partition} ${offset}`);
  assert.deepEqual(
    stored.sort(),
    entries.map(
      ({ messageId, offset }, at) => `${messageId} ${partitionOfKey(Buffer.from(groups[at] ?? ""), 3)} ${offset}`,
    ),
  );
});

test("priorities go first, and a delayed message arrives once at its time, even if it is sent twice", async () => {
  await mq.quire.topic("jobs").create({ partitions: 1 });
  const late = message("jobs", "late", inAnHour());
  await send(late, message("jobs", "low"), message("jobs", "high", { priority: 3 }), late);
  assert.deepEqual(await work("jobs", "Mail"), ["high", "low"]);
  await mq.cluster.clock.advance(HOUR_MS);
  assert.deepEqual([await work("jobs", "Mail"), (await work("jobs", "mail")).length], [["late"], 3]);
});

test("delayed messages with the same id and time, but different bodies, are delivered and recalled separately", async () => {
  await mq.quire.topic("twins").create({ partitions: 1 });
  const twin = message("twins", "same", inAnHour());
  const [, second] = await send(...["1", "2", "3"].map((text) => ({ ...twin, body: Buffer.from(text) })));
  assert.equal((await recall("twins", second?.recallHandle)).messageId, "same");
  await mq.cluster.clock.advance(HOUR_MS);
  assert.deepEqual((await work("twins", "mail")).sort(), [1, 3]);
});

test("a producer announces a limited number of topics", async () => {
  const stream = mq.raw().telemetry();
  stream.send({ settings: { publishing: { topics: Array(10_001).fill({ name: "a" }) } } });
  assert.equal(codeOf(await stream.next()), "BAD_REQUEST");
});

test("a handle recalls nothing but a delayed message that still waits", async () => {
  const topic = mq.quire.topic("kept");
  await topic.create({ partitions: 1 });
  await topic.send("job", { jobId: "job", delayMs: HOUR_MS });
  const [plain, due] = await send(message("kept", "plain"), message("kept", "due", inAnHour()));
  assert.equal(plain?.recallHandle, "");
  await mq.cluster.clock.advance(HOUR_MS + 1_000);
  assert.match((await recall("kept", due?.recallHandle)).status?.message ?? "", /the time for its recall ended/);
  const invented = ["plain", "due", "job"].map((id) => `0:rocketmq:${Date.UTC(2031, 0)}:0:${id}`);
  for (const handle of ["", "0:job", ...invented])
    assert.equal(codeOf(await recall("kept", handle)), "BAD_REQUEST", handle);
  assert.deepEqual((await work("kept", "mail")).sort(), ["due", "job", "plain"]);
});

test("a recall also holds for a later group if the present one has skipped the message long ago", async () => {
  const topic = mq.quire.topic("skipped");
  await topic.create({ partitions: 1 });
  const worker = await topic.work("picky", () => {}, { filter: { where: "a = 1" } });
  const [entry] = await send(message("skipped", "recalled", inAnHour()), message("skipped", "kept", inAnHour()));
  for (const ms of [2_000, HOUR_MS / 2, 2_000, 2_000]) await mq.cluster.clock.advance(ms);
  await worker.close();
  assert.equal(codeOf(await recall("skipped", entry?.recallHandle)), "OK");
  await mq.cluster.clock.advance(HOUR_MS);
  assert.deepEqual(await work("skipped", "later"), ["kept"]);
});

test("a recalled message reaches no present or later group, after restarts, in a mirror and after a restore", async (t) => {
  const { quire, cluster } = mq;
  const topics = ["timers"];
  const { signal } = t;
  await quire.topic("timers").create({ partitions: 2 });
  const [entry, other] = await send(...["recalled", "other", "kept"].map((id) => message("timers", id, inAnHour())));
  assert.deepEqual(await work("timers", "Present"), []);
  const destination = new Destination(new MemoryStore());
  await createBackup(quire, destination, { topics, full: false, stateKinds, signal });
  for (const nodeId of [1, 2, 3]) {
    cluster.kill(nodeId);
    assert.equal((await recall("timers", entry?.recallHandle, (nodeId % 3) + 1)).messageId, "recalled");
    cluster.restart(nodeId);
  }

  await createBackup(quire, destination, { topics, full: false, stateKinds, signal });
  const choices = {
    topics,
    renames: new Map([["timers", "restored"]]),
    stateKinds,
    replicasMax: 1,
    groups: true,
    access: false,
  };
  await runRestore(
    quire,
    destination,
    await planRestore(quire, destination, await pointAt(destination, Number.POSITIVE_INFINITY), choices),
    { signal },
  );
  const mirror = new Mirror({
    source: quireSource({ source: quire, target: quire, stateKinds }),
    target: quire,
    choice: topicChoice({ topics, exclude: [], groups: ["*"], prefix: "copy." }),
    followsSettings: true,
    clock: new FakeClock(),
    findings: new Findings(() => {}),
  });
  await mirror.followTopics(true);
  await cluster.clock.advance(1_000);
  await mirror.followGroups();
  mirror.stop();

  const copies = ["timers", "restored", "copy.timers"];
  assert.equal((await quire.queues({ group: "Present" })).length, copies.length);
  for (const name of copies) assert.equal(codeOf(await recall(name, other?.recallHandle)), "OK", name);
  await cluster.clock.advance(HOUR_MS);
  for (const name of copies)
    assert.deepEqual([await work(name, "Present"), await work(name, "Later")], [["kept"], ["kept"]], name);
});

test("with autoCreateTopics, clients that ask for a missing topic at once all get its route", async () => {
  await using mq = await startRocketmqCluster({ settings: { rocketmq: { autoCreateTopics: true } } });
  await Promise.all([1, 2, 3].map((nodeId) => mq.raw(nodeId).ok("QueryRoute", { topic: { name: "new" }, endpoints })));
});
