/** The cycle that reads all stored data, in a cluster: who repairs what from whom, its pace, and what operators see. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { METADATA_REPLICA_SET } from "../../../src/base/ids.ts";
import { KIB, MIB } from "../../../src/base/limits.ts";
import type { BrokerVerification, Problem, Quire } from "../../../src/client/index.ts";
import type { LocalReplica } from "../../../src/core/replica/replica.ts";
import { damagedFilesOf, storedEntriesOf } from "../checkers/stored-files.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { fill, partitionOn, RECORDS, rot } from "./rot.ts";
import { assertBetween, MINUTE_MS, numbers, Scenario, SECOND_MS } from "./scenario.ts";

const damageOf = ({ brokers }: Scenario): string[] =>
  brokers.flatMap(({ disk, replicas }) => [...(replicas?.all() ?? [])].flatMap((each) => damagedFilesOf(disk, each)));

const verify = async ({ admin }: Quire, ...brokers: number[]): Promise<readonly BrokerVerification[]> =>
  admin.waitForVerification(await admin.startVerification({ brokers }));

const problemsOf = async (quire: Quire, kind: string): Promise<readonly Problem[]> =>
  (await quire.statistics().cluster({ problems: { kind } })).problems;

test("three replicas that rot in different places repair each other, without waking or an election", () =>
  Scenario.run(async (scenario, client) => {
    await fill(client);
    await scenario.sleep(MINUTE_MS);
    const replicas = scenario.brokers.map(partitionOn);
    const terms = replicas.map((replica) => replica?.term);
    for (const broker of scenario.brokers) rot(broker, broker.nodeId, { inHeader: broker.nodeId === 2 });
    assert.equal(damageOf(scenario).length, 3);
    let hasWoken = false;
    const requested = await client.quire.admin.startVerification();
    for (const _ of numbers(200)) {
      await scenario.sleep(5);
      hasWoken ||= replicas.some((replica) => replica?.ticking);
    }
    const brokers = await client.quire.admin.waitForVerification(requested);
    assert.deepEqual(damageOf(scenario), []);
    for (const { verification } of brokers)
      assert.deepEqual([verification?.last?.repairedFiles, verification?.damagedFiles], [1, 0]);
    assert.ok(scenario.brokers.every((broker, at) => partitionOn(broker) === replicas[at]));
    assert.deepEqual(
      replicas.map((replica) => replica?.term),
      terms,
    );
    assert.equal(hasWoken, false);
  }));

test("the metadata log and a copy of the database are repaired too", () =>
  Scenario.run(async (scenario, { quire }) => {
    const [broker] = scenario.brokers as [SimBroker];
    const [entry] = storedEntriesOf(broker.disk, broker.replicas?.get(METADATA_REPLICA_SET) as LocalReplica);
    broker.disk.media.rotAt(entry?.path ?? "", (entry?.position ?? 0) + 50);
    await scenario.sleep(5 * SECOND_MS);
    broker.disk.damageDatabases();
    const [result] = await verify(quire, 1);
    assert.equal(result?.verification?.last?.repairedFiles, 2);
    assert.deepEqual(damageOf(scenario), []);
    assert.equal((await verify(quire, 1))[0]?.verification?.last?.repairedFiles, 0);
  }));

test("an entry that is larger than a request between brokers is repaired", () =>
  Scenario.run(
    async (scenario, client) => {
      await fill(client, { records: 2, bytes: 3 * MIB });
      await scenario.sleep(5 * SECOND_MS);
      rot(scenario.brokers[0] as SimBroker, 0);
      await verify(client.quire, 1);
      assert.deepEqual(damageOf(scenario), []);
    },
    { settings: { recordBytesMax: 4 * MIB } },
  ));

test("damage whose only intact copy is away stays a problem, also after a restart, until that broker returns", () =>
  Scenario.run(async (scenario, client) => {
    const { quire } = client;
    const [one, two, three] = scenario.brokers as [SimBroker, SimBroker, SimBroker];
    await fill(client);
    await scenario.sleep(5 * SECOND_MS);
    three.stop();
    await scenario.until(() => !three.isRunning && scenario.leader);
    for (const broker of [one, two]) rot(broker, 2);
    await scenario.sleep(5 * SECOND_MS);
    const requested = await quire.admin.startVerification();
    assert.deepEqual(
      requested.map(({ cycle, error }) => [cycle, error !== ""]),
      [
        [1, false],
        [1, false],
        [0, true],
      ],
    );
    await quire.admin.waitForVerification(requested);
    const [problem, ...others] = await problemsOf(quire, "DATA_DAMAGED");
    assert.equal(others.length, 1);
    assert.match(problem?.summary ?? "", /with offsets 2 to 2 of jobs\/0, is damaged/);
    assert.match(problem?.summary ?? "", /the copy on broker 2 is damaged too/);
    assert.match(problem?.summary ?? "", /broker 3 does not answer/);
    await client.topic.send(1);
    one.stop();
    await scenario.until(() => !one.isRunning);
    one.start();
    await scenario.until(() => one.verification?.damaged.length === 1);
    three.start();
    await scenario.until(() => damageOf(scenario).length === 0, 5 * MINUTE_MS);
    await scenario.until(async () => (await problemsOf(quire, "DATA_DAMAGED")).length === 0);
  }));

test("a sole replica with damage keeps serving, and the remedy of its problem ends the problem", () =>
  Scenario.run(
    async (scenario, client) => {
      const { quire, topic } = client;
      await fill(client);
      rot(scenario.leader as SimBroker, 2);
      await verify(quire);
      const [problem] = await problemsOf(quire, "DATA_DAMAGED");
      assert.equal(problem?.severity, "critical");
      assert.match(problem.summary, /there is no other replica/);
      assert.match(problem.remedy, /quire topic trim jobs --partition 0 --before 3/);
      assert.equal((await topic.send(1)).offset, RECORDS);
      await topic.trim(0, 3);
      await scenario.until(async () => (await problemsOf(quire, "DATA_DAMAGED")).length === 0);
    },
    { replicas: 1 },
  ));

for (const [where, bytes] of Object.entries({ "before a place of the index": 20 * KIB, "after the last one": 10 })) {
  test(`the trim that a damaged header of a sole replica needs, ${where}, ends the problem for good`, () =>
    Scenario.run(
      async (scenario, client) => {
        const { quire, topic } = client;
        const broker = scenario.leader as SimBroker;
        await fill(client, { bytes });
        rot(broker, 2, { inHeader: true });
        await verify(quire);
        const [problem] = await problemsOf(quire, "DATA_DAMAGED");
        const before = Number(/--before (\d+)/.exec(problem?.remedy ?? "")?.[1]);
        await topic.send(1);
        await topic.trim(0, before);
        await scenario.until(async () => (await problemsOf(quire, "DATA_DAMAGED")).length === 0);

        broker.machine.losePower();
        await scenario.sleep(SECOND_MS);
        broker.start();
        await scenario.until(() => scenario.leader);
        const offsets: number[] = [];
        for await (const { offset } of topic.read({ from: "earliest", to: "latest" })) offsets.push(offset);
        assert.deepEqual(offsets, numbers(RECORDS + 1).slice(before));
        assert.equal((await verify(quire, broker.nodeId))[0]?.verification?.damagedFiles, 0);
      },
      { replicas: 1 },
    ));
}

const SLOW = { flags: { "verify-bytes-per-second": "128KiB" } };
const SEGMENTS = { settings: { segmentBytes: MIB } };

test("a sector that refuses its repair is a problem, and does not make the broker reopen its data folder", () =>
  Scenario.run(async (scenario, client) => {
    const [broker] = scenario.brokers as [SimBroker];
    await fill(client, { records: 3, bytes: 500 * KIB });
    await scenario.sleep(5 * SECOND_MS);
    const replica = partitionOn(broker) as LocalReplica;
    rot(broker, 0);
    const [path] = damageOf(scenario);
    broker.disk.fault = (operation, at) => (operation === "write" && at === path ? { code: "EIO" } : undefined);
    await verify(client.quire, 1);
    await scenario.sleep(MINUTE_MS);
    assert.match((await problemsOf(client.quire, "DATA_DAMAGED"))[0]?.summary ?? "", /a write has failed/);
    assert.ok(partitionOn(broker) === replica && replica.failure === undefined);
  }, SEGMENTS));

test("a cycle keeps its rate, continues after a restart, and a request meanwhile adds one more", () =>
  Scenario.run(
    async (scenario, client) => {
      const { admin } = client.quire;
      const [broker] = scenario.brokers as [SimBroker];
      await fill(client, { records: 12, bytes: 500 * KIB });
      const requested = await admin.startVerification();
      await scenario.sleep(38 * SECOND_MS);
      assert.equal((await admin.startVerification({ brokers: [2] }))[0]?.cycle, 2);
      broker.machine.losePower();
      await scenario.sleep(SECOND_MS);
      broker.start();
      const [restarted, steady] = (await admin.waitForVerification(requested)).map(({ verification }) => verification);
      const tookMs = (cycle = { beganMs: 0, endedMs: 0 }): number => cycle.endedMs - cycle.beganMs;
      // 6,000 KiB take 47 s. The restart repeats at most the work since the last save, and one segment.
      assertBetween(tookMs(steady?.last), 47 * SECOND_MS, 52 * SECOND_MS);
      assertBetween(tookMs(restarted?.last), 47 * SECOND_MS, 72 * SECOND_MS);
      assertBetween(restarted?.last?.readBytes ?? 0, 6_000 * KIB, 6_200 * KIB);
      await scenario.until(() => scenario.brokers[1]?.verification?.status?.last?.number === 2);
    },
    SEGMENTS,
    SLOW,
  ));

test("the deletion of a topic under a running cycle is neither damage nor a skipped replica", () =>
  Scenario.run(
    async (scenario, client) => {
      await fill(client, { records: 4, bytes: 500 * KIB });
      const requested = await client.quire.admin.startVerification();
      await scenario.sleep(5 * SECOND_MS);
      await client.topic.delete();
      for (const { verification: status } of await client.quire.admin.waitForVerification(requested))
        assert.deepEqual([status?.damagedFiles, status?.last?.repairedFiles, status?.last?.skippedReplicas], [0, 0, 0]);
    },
    SEGMENTS,
    SLOW,
  ));

test("cycles begin by themselves once in a period, and one that is long overdue is a problem", () =>
  Scenario.run(
    async (scenario, { quire }) => {
      const [broker] = scenario.brokers as [SimBroker];
      await scenario.sleep(65 * SECOND_MS);
      assert.equal(broker.verification?.status?.last?.number, 3);
      assert.deepEqual(await problemsOf(quire, "VERIFICATION_OVERDUE"), []);
      broker.verification?.stop();
      broker.machine.adjustWallClock(61 * MINUTE_MS);
      await scenario.until(async () => (await problemsOf(quire, "VERIFICATION_OVERDUE"))[0]?.nodeId === 1);
    },
    {},
    { flags: { "verify-period-ms": "20s" } },
  ));
