/**
 * One cluster grows, is rebalanced and shrinks by the commands of docs/operate/scaling.md. Each test continues with the
 * cluster that the last one has left.
 */

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { KIB, MIB } from "../../src/base/limits.ts";
import type { Quire } from "../../src/client/index.ts";
import { ReusedQuire, type ReusedQuireOptions } from "../support/reused-quire.ts";
import type { QuireResult } from "../support/run-quire.ts";
import { gate } from "./queue-workload.ts";
import { TestCluster, until } from "./test-cluster.ts";

const RECORDS = 24;
const HOUR_MS = 3_600_000;
let cluster: TestCluster;
let quire: Quire;
const commands = new ReusedQuire();

before(async () => {
  // The brokers share the disk of this machine, which may be quite full.
  cluster = await TestCluster.start({ flags: ["--balance-delay-ms", "200", "--balance-disk-percent-max", "100"] });
  await cluster.untilComplete();
  quire = await cluster.connect();
  await quire.topic("orders").create({ partitions: 8 });
  await quire.topic("single").create({ replicas: 1 });
  const value = "x".repeat(100_000);
  await Promise.all(
    Array.from({ length: RECORDS }, (_, at) => quire.topic("orders").send(value, { partition: at % 2 })),
  );
});
after(() => Promise.all([cluster[Symbol.asyncDispose](), commands.close()]));

const run = (
  line: string,
  through = cluster.addresses.join(),
  options: ReusedQuireOptions = {},
): Promise<QuireResult> => commands.run([...line.split(" "), "--brokers", through], options);

async function output(line: string, through?: string): Promise<string> {
  const { code, stdout, stderr } = await run(line, through);
  assert.equal(code, 0, stderr);
  return stdout;
}

const replicasOf = async (topic: string): Promise<(readonly number[])[]> =>
  (await quire.topic(topic).describe()).partitionStates.map(({ replicas, target }) => target ?? replicas);

test("a new broker receives its share by itself, but no partition that an operator has placed", async () => {
  const placed = await replicasOf("orders");
  await quire.admin.startMoves(
    [0, 1].map((partition) => ({ topic: "orders", partition, target: placed[partition] ?? [] })),
    { pin: true },
  );
  await cluster.join();
  await until("broker 4 has its share", async () => (await quire.admin.broker(4)).replicas >= 6);
  await quire.admin.waitForMoves();
  assert.deepEqual((await replicasOf("orders")).slice(0, 2), placed.slice(0, 2));
});

test("Ctrl-C ends only the wait for a move, which is then listed, and can be cancelled", async () => {
  const [present = []] = await replicasOf("orders");
  const target = [4, ...present.slice(1)].join();
  // The move cannot end while its broker is down.
  await cluster.broker(4).stop();
  const { opened: isWaiting, open } = gate();
  const moving = run(`partition move orders --partition 0 --to ${target} --throttle 64KiB/s`, undefined, {
    onOutput: ({ stderr }) => stderr && open(),
  });
  await isWaiting;
  commands.signal("SIGINT");
  const interrupted = await moving;
  assert.equal(interrupted.code, 130);
  assert.match(interrupted.stdout, /1 partition to change, 1\.2 MB to copy: about \d+ s at up to 65\.5 kB\/s/);
  assert.match(interrupted.stderr, /to cancel: quire move cancel --topic orders --partition 0/);
  assert.match(
    await output("move list"),
    new RegExp(`orders/0 +${present} +${target} +waiting .*broker 4 is not connected`),
  );
  await until("the status counts the move", async () => (await quire.cluster()).movingPartitions === 1);
  assert.match(await output("move cancel --all"), /Cancelled 1 move\./);
  await quire.admin.throttleMoves(0);
  await quire.admin.waitForMoves();
  assert.deepEqual((await replicasOf("orders"))[0], present);
});

test("a move and the wait for it survive the death of the controller", async () => {
  const [present = []] = await replicasOf("orders");
  const target = [4, ...present.slice(1)];
  await quire.admin.startMoves([{ topic: "orders", partition: 0, target }]);
  const waiting = quire.admin.waitForMoves();
  const { controllerNodeId } = await quire.cluster();
  await cluster.kill(controllerNodeId);
  await Promise.all([cluster.broker(4).start(), cluster.broker(controllerNodeId).start()]);
  await waiting;
  await cluster.untilComplete(4);
  assert.deepEqual((await replicasOf("orders"))[0], target);
});

test("a rebalance shows its plan, carries it out, and then has nothing to do", async () => {
  const placed = await replicasOf("orders");
  const moves = placed.map((replicas, partition) => ({ topic: "orders", partition, target: replicas.toSorted() }));
  await quire.admin.startMoves(moves);
  await quire.admin.waitForMoves();
  assert.match(
    await output("cluster rebalance"),
    /BROKER +REPLICAS +LEADS +SIZE.*orders\/\d.*The plan is carried out/s,
  );
  await until("the plan is empty", async () => (await quire.admin.planRebalance()).partitions === 0);
});

test("a drained broker names the partition that only it can lead, and a topic gets more replicas", async () => {
  const [[holder = 0] = []] = await replicasOf("single");
  assert.match(await output(`broker drain ${holder}`), /must keep 1 partition .*: single\/0\./);
  assert.match(await output("cluster status"), /up, drained/);
  assert.match(
    await output("topic update single --replicas 3"),
    /gets 3 replicas instead of 1, with W=2 and R=2.*N=1 W=1 R=1 +N=3 W=2 R=2/s,
  );
  assert.equal((await quire.admin.waitForBroker(holder)).leaders, 0);
  assert.match(await output(`broker resume ${holder}`), /is active again/);
});

test("each flag of an update changes its setting, and a later update keeps the others", async () => {
  const flags = [
    "--partitions 2 --write-quorum 3 --retention-time 30d --retention-size 10MiB --cleanup compact-delete --compaction-lag 1h",
    "--tombstone-retention 2h --segment-size 2MiB --segment-age 3h --flush interval --flush-interval 4s --batch-size 64KiB",
  ];
  const settings = {
    ...{
      retentionMs: 30 * 24 * HOUR_MS,
      retentionBytes: 10 * MIB,
      cleanup: "compact-delete",
      compactionLagMs: HOUR_MS,
      tombstoneRetentionMs: 2 * HOUR_MS,
    },
    ...{
      segmentBytes: 2 * MIB,
      segmentAgeMs: 3 * HOUR_MS,
      flush: "interval",
      flushIntervalMs: 4_000,
      batchBytesMax: 64 * KIB,
    },
  };
  const described = async () => {
    const { partitions, replicas, writeQuorum, readQuorum, settings } = await quire.topic("single").describe();
    return { partitions, quorums: [replicas, writeQuorum, readQuorum], settings };
  };
  await output(`topic update single ${flags.join(" ")}`);
  assert.deepEqual(await described(), { partitions: 2, quorums: [3, 3, 2], settings });
  await output("topic update single --write-quorum 2 --read-quorum 3 --retention-time 0");
  assert.deepEqual(await described(), { partitions: 2, quorums: [3, 2, 3], settings: { ...settings, retentionMs: 0 } });
});

test("the removal of the controller ends well for a command that knows only that broker, and can be repeated", async () => {
  const { controllerNodeId: leaving } = await quire.cluster();
  assert.match(
    await output(`broker remove ${leaving}`, cluster.broker(leaving).address),
    /is removed, and may be switched off/,
  );
  await cluster.kill(leaving);
  assert.equal(JSON.parse(await output(`broker remove ${leaving} --json`)).state, "removed");
  const ends = await quire.topic("orders").offsets("latest");
  assert.equal((ends.get(0) ?? 0) + (ends.get(1) ?? 0), RECORDS);
});

test("requests that cannot succeed are refused before a plan is shown", async () => {
  const [first, second] = (await quire.cluster()).brokers.map(({ nodeId }) => nodeId);
  const { admin } = quire;
  await assert.rejects(admin.planRemoval(first ?? 0), { reason: "NOT_ENOUGH_BROKERS" });
  await assert.rejects(admin.planRemoval(first ?? 0, { successor: 9 }), /broker 9 cannot replace broker/);
  await assert.rejects(admin.planReplicas("orders", 4), { reason: "NOT_ENOUGH_BROKERS" });
  await assert.rejects(
    admin.planMove({ topic: "orders", partition: 0, target: [first ?? 0, second ?? 0, 9] }),
    /broker 9, which does not belong/,
  );
  await assert.rejects(admin.planMove({ topic: "orders", partition: 8, target: [1] }), {
    reason: "PARTITION_NOT_FOUND",
  });
  await assert.rejects(admin.drainBroker(9), { reason: "BROKER_NOT_FOUND" });
  await assert.rejects(admin.cancelMoves({ topic: "" }), /set one of topic and all/);
});
