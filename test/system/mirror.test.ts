/** `quire mirror` between two clusters. */

import assert from "node:assert/strict";
import { after, before, type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { MirrorReport } from "../../src/cli/mirror/mirror-report.ts";
import type { Quire } from "../../src/client/index.ts";
import { callUnary } from "../../src/wire/call.ts";
import { dial } from "../../src/wire/channel/grpc-channel.ts";
import { copyService, produceService, queueService, transactionService } from "../../src/wire/services.ts";
import { InProcessCluster } from "../support/in-process-cluster.ts";
import { ReusedQuire } from "../support/reused-quire.ts";
import type { QuireResult } from "../support/run-quire.ts";
import { callBroker, offsetsOf, recordsOf } from "./copy-workload.ts";
import { makeLeader } from "./make-leader.ts";
import { gate, numbers, sorted, untilQueue } from "./queue-workload.ts";
import { SpawnedBroker } from "./spawned-broker.ts";
import { until } from "./test-cluster.ts";

let a: InProcessCluster;
let b: InProcessCluster;
let source: Quire;
let target: Quire;
const commands = new ReusedQuire();
before(async () => {
  [a, b] = await Promise.all([
    InProcessCluster.start({ flags: ["--retention-check-ms", "300"] }),
    InProcessCluster.start(),
  ]);
  await Promise.all([a.untilComplete(), b.untilComplete()]);
  [source, target] = await Promise.all([a.connect({ compression: "lz4" }), b.connect()]);
});
after(() => Promise.all([commands, a, b].map((each) => each[Symbol.asyncDispose]())));

const words = (line: string, from = a, to = b): string[] => [
  ...`mirror ${line} --interval 200ms`.split(" "),
  ...["--source-brokers", from.addresses.join(), "--target-brokers", to.addresses.join()],
];

const once = (line: string, from = a, to = b): Promise<QuireResult> => commands.run(words(`${line} --once`, from, to));

async function completes(line: string, from = a, to = b): Promise<QuireResult> {
  const result = await once(line, from, to);
  assert.equal(result.code, 0, result.stderr);
  return result;
}

/** Starts a mirror that ends with the test. */
function start(context: TestContext, line: string, runner = commands) {
  let reports: string[] = [];
  let isRunning = true;
  const onOutput = ({ stdout }: { readonly stdout: string }): void => {
    reports = stdout.split("\n").slice(0, -1);
  };
  const ended = runner.run(words(`${line} --json`), { onOutput }).finally(() => {
    isRunning = false;
  });
  const end = (signal: NodeJS.Signals): Promise<QuireResult> => {
    if (isRunning) runner.signal(signal);
    return ended;
  };
  context.after(() => end("SIGKILL"));
  const reported = (holds: (report: MirrorReport) => boolean): Promise<void> =>
    until(holds.toString(), () => reports.length > 0 && holds(JSON.parse(reports.at(-1) as string)));
  return { end, reported };
}

const endsOf = async (quire: Quire, topic: string): Promise<string> =>
  [...(await quire.topic(topic).offsets("latest")).values()].join();
const exists = async (topic: string): Promise<boolean> => (await target.topics()).some(({ name }) => name === topic);
const untilCopied = (topic: string): Promise<void> =>
  until(
    `${topic} is copied`,
    async () => (await exists(topic)) && (await endsOf(source, topic)) === (await endsOf(target, topic)),
  );
const positionOf = async (group: string): Promise<number | undefined> =>
  (await target.groups().list()).some(({ name }) => name === group)
    ? (await target.groups().describe(group)).partitions[0]?.committed
    : undefined;

async function filled(name: string, count: number, quire = source) {
  const topic = quire.topic<number>(name);
  await topic.create();
  await topic.sendAll(numbers(count));
  return topic;
}

test("a migration keeps records, offsets, settings and the positions of both kinds of groups", async () => {
  const topic = await filled("shop.orders", 10);
  await topic.update({ settings: { retentionMs: 86_400_000 } });
  await topic.trim(0, 2);
  await source.transaction((tx) => tx.send(topic, 10, { key: "k", headers: { h: "v" }, timestampMs: 5 }));
  await source.groups().reset("billing", { topics: ["shop.orders"], to: { offset: 7 } });
  const stuck = gate();
  const worker = await topic.work("mailer", (value) => (value === 6 ? stuck.opened : undefined), {
    concurrency: 20,
    retries: { attempts: 9 },
  });
  await untilQueue(topic.queue("mailer"), ({ totals }) => totals.done === 8);
  await filled("shop.secret", 1);

  const { stdout } = await completes("shop.* --exclude shop.secret --prefix eu.");
  stuck.open();
  await worker.close();
  assert.match(stdout, /shop\.orders +eu\.shop\.orders +1 +0 +0\n\nCopied 9 records .* of 2 groups/);
  assert.equal(await exists("eu.shop.secret"), false);
  assert.deepEqual(await recordsOf(target, "eu.shop.orders"), await recordsOf(source, "shop.orders"));
  const copy = target.topic<number>("eu.shop.orders");
  assert.deepEqual((await copy.describe()).settings, (await topic.describe()).settings);
  assert.equal(await positionOf("billing"), 7);
  const queue = await untilQueue(copy.queue("mailer"), ({ totals }) => totals.done === 8);
  assert.deepEqual([queue.retries.attempts, queue.deadLetterTopic], [9, "eu.shop.orders.mailer.dead"]);
  assert.deepEqual(sorted((await copy.queue("mailer").jobs("waiting")).map(({ offset }) => offset)), [6]);
});

test("the position of a queue group counts even if the group is brand new, and that of an unknown group is ignored", async (context) => {
  const topic = await filled("young", 4, target);
  const groups = numbers(30).map((n) => `group-${n}`);
  const channels = b.addresses.map((address) => dial(address, {}));
  context.after(() => channels.map((channel) => channel.close()));
  for (const [at, group] of groups.entries()) {
    const channel = channels[at % channels.length] ?? assert.fail();
    await callUnary(channel, queueService.ConfigureQueue, { topic: topic.name, group });
    const queuePositions = (at === 0 ? [group, "unknown"] : [group]).map((name) => ({ group: name, offset: 3 }));
    await callUnary(channel, copyService.WriteCopy, { topic: topic.name, partition: 0, queuePositions });
  }
  const { queuePositions } = await callBroker(b.addresses[0] ?? "", copyService.ReadCopy, {
    topic: topic.name,
    partition: 0,
    withQueuePositions: true,
  });
  assert.deepEqual(
    Object.fromEntries(queuePositions.map(({ group, offset }) => [group, offset])),
    Object.fromEntries(groups.map((group) => [group, 3])),
  );
});

test("aborted and compacted records leave gaps in the copy, and tombstones are copied", async () => {
  const [aborted, table] = [await filled("gaps.aborted", 1), source.topic<number>("gaps.table")];
  const broker = a.addresses[0] as string;
  const { producerId } = await callBroker(broker, transactionService.RegisterProducer, {});
  const records = [{ value: Buffer.from("1") }];
  const { participant } = await callBroker(broker, produceService.Append, {
    topic: "gaps.aborted",
    partition: 0,
    records,
    producerId,
    transactional: true,
  });
  await aborted.send(2);
  await callBroker(broker, transactionService.EndTransaction, { producerId, participants: [participant] });
  await table.create({ settings: { cleanup: "compact" } });
  await table.sendAll(numbers(3_000), { key: (n) => (n % 2 === 0 ? `${n}` : "odd") });
  await table.sendTombstone("odd");
  await until("the source is compacted", async () => (await offsetsOf(source, "gaps.table")).length === 1_501);

  await completes("gaps.*");
  assert.deepEqual(await offsetsOf(target, "gaps.aborted"), [0, 2]);
  assert.deepEqual(await recordsOf(target, "gaps.table"), await recordsOf(source, "gaps.table"));
  assert.equal((await target.topic("gaps.table").describe()).settings.cleanup, "compact");
});

test("a running mirror follows topics, partitions, settings and resets, spares a group with members, and ends at a signal", async (context) => {
  const mirror = start(context, "live.* --groups live-*");
  const topic = await filled("live.a", 5);
  await untilCopied("live.a");
  await topic.update({ partitions: 2, settings: { retentionMs: 3_600_000 } });
  await topic.send(5, { partition: 1 });
  await untilCopied("live.a");
  await until(
    "the retention is copied",
    async () => (await target.topic("live.a").describe()).settings.retentionMs === 3_600_000,
  );
  const reset = (group: string, offset: number) =>
    source.groups().reset(group, { topics: { "live.a": [0] }, to: { offset } });
  for (const offset of [4, 2]) {
    await reset("live-readers", offset);
    await until(`the position is ${offset}`, async () => (await positionOf("live-readers")) === offset);
  }

  const [begun, stuck] = [gate(), gate()];
  const consumer = await target.topic("live.a").consume("live-readers", () => {
    begun.open();
    return stuck.opened;
  });
  await begun.opened;
  await reset("live-readers", 5);
  // The second of these is copied in a round that has begun after the reset above.
  for (const offset of [1, 2]) {
    await reset("live-others", offset);
    await until("a round has passed", async () => (await positionOf("live-others")) === offset);
  }
  assert.equal(await positionOf("live-readers"), 2);
  const { code, stderr } = await mirror.end("SIGTERM");
  stuck.open();
  await consumer.close();
  assert.deepEqual(
    [code, stderr],
    [0, "quire: group live-readers: has members in the target, so its positions are not copied\n"],
  );
});

test("a mirror tells of missed records, other writers and a source that was created again, and leaves their copies alone", async () => {
  const [late, shared, again] = await Promise.all([
    filled("odd.late", 3),
    filled("odd.shared", 3),
    filled("odd.again", 3),
  ]);
  await completes("odd.*");
  await late.sendAll(numbers(4));
  await late.trim(0, 5);
  await target.topic("odd.shared").send("own");
  await shared.sendAll(numbers(4));
  await again.delete();
  await filled("odd.again", 9);
  await Promise.all([filled("odd.taken", 4), filled("odd.taken", 1, target)]);
  await source.topic("odd.taken").update({ partitions: 2, settings: { retentionMs: 1_000 } });

  const { code, stderr } = await once("odd.*");
  assert.equal(code, 1);
  assert.match(stderr, /odd\.late\/0: the source deleted offsets 3 to 4 before they were copied/);
  assert.match(stderr, /odd\.shared: a producer has written to odd\.shared\/0 in the target at offset 3/);
  assert.match(stderr, /odd\.again: .* the source was deleted and created again/);
  assert.match(stderr, /odd\.taken: odd\.taken\/0 in the target has records of its own/);
  assert.deepEqual(await offsetsOf(target, "odd.late"), [0, 1, 2, 5, 6]);
  assert.deepEqual(await Promise.all(["odd.shared", "odd.again", "odd.taken"].map((topic) => endsOf(target, topic))), [
    "4",
    "3",
    "1",
  ]);
  assert.notEqual((await target.topic("odd.taken").describe()).settings.retentionMs, 1_000);
});

test("mirrors in both directions do not copy each other's copies", async () => {
  await Promise.all([filled("news.loop", 1), filled("news.loop", 2, target)]);
  await completes("*.loop --prefix a.");
  const { stderr } = await completes("*.loop --prefix b.", b, a);
  assert.match(stderr, /a\.news\.loop: is left out, because it is a copy of news\.loop in the target/);
  assert.deepEqual(
    (await source.topics({ prefix: "b." })).map(({ name }) => name),
    ["b.news.loop"],
  );
});

test("every record is copied once, through kills of two mirrors and of leaders in both clusters", async (context) => {
  const topic = source.topic<number>("ledger");
  await topic.create({ partitions: 3 });
  await using inSource = await SpawnedBroker.replace(a, 3);
  await using inTarget = await SpawnedBroker.replace(b, 3);
  let isSending = true;
  const sending = (async () => {
    for (let next = 0; isSending; next += 20)
      await Promise.all([topic.sendAll(numbers(20, next), { key: String }), sleep(100)]);
  })();
  context.after(() => {
    isSending = false;
    return sending;
  });
  const steady = start(context, "ledger");
  await steady.reported(({ topics }) => topics[0]?.partitions === 3);
  for (const [leader, quire] of [
    [inTarget, target],
    [inSource, source],
  ] as const) {
    await makeLeader(quire.topic("ledger"), 0, leader.nodeId);
    const killed = start(context, "ledger", new ReusedQuire());
    await killed.reported(({ copiedRecords }) => copiedRecords > 0);
    await Promise.all([leader.kill(), killed.end("SIGKILL")]);
  }
  await topic.send(-1, { partition: 0 });
  isSending = false;
  await sending;
  await untilCopied("ledger");
  await steady.reported(({ lag, problems }) => lag === 0 && problems.length === 0);
  assert.deepEqual(await recordsOf(target, "ledger"), await recordsOf(source, "ledger"));
});
