/**
 * The state beside records that backups and mirrors carry from one cluster to another, and the state that they name as
 * left out.
 */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { planText } from "../../../src/cli/backup/plan-text.ts";
import { reportOf, statusLine } from "../../../src/cli/mirror/mirror-report.ts";
import { stateKinds } from "../../../src/installed/state-kinds.ts";
import { startTestCluster } from "../../../src/testing/index.ts";
import { createBackup } from "../../../src/tools/backup/create-backup.ts";
import { Destination } from "../../../src/tools/backup/destination.ts";
import { planRestore } from "../../../src/tools/backup/restore-plan.ts";
import { pointAt } from "../../../src/tools/backup/restore-point.ts";
import { runRestore } from "../../../src/tools/backup/run-restore.ts";
import { Findings } from "../../../src/tools/mirror/findings.ts";
import { Mirror } from "../../../src/tools/mirror/mirror.ts";
import { quireSource } from "../../../src/tools/mirror/quire-source.ts";
import { topicChoice } from "../../../src/tools/mirror/topic-choice.ts";
import { leftOutOfExport, leftOutOfRestore } from "../../../src/tools/state-kinds/left-out.ts";
import { MemoryStore } from "../../core/object-store/memory-store.ts";
import { FakeClock } from "../../support/fake-clock.ts";

const { signal } = new AbortController();
const HOUR_MS = 3_600_000;
const limitOf = (value: string) => ({ group: "mailer", configs: [{ name: "share.delivery.count.limit", value }] });

async function side(context: TestContext, seed: number) {
  const cluster = await startTestCluster({ seed, brokers: 1, now: Date.UTC(2030, 0) });
  context.after(() => cluster.stop());
  const quire = await cluster.connect();
  const calls = await quire.backupCalls();
  context.mock.method(quire, "backupCalls", async () => calls);
  const topic = quire.topic<string>("jobs");
  /** Returns the values and attempts that have run. */
  const work = async (ms: number, handle?: Parameters<typeof topic.work>[1]): Promise<string[]> => {
    const ran: string[] = [];
    const worker = await topic.work("run", (value, job) => {
      ran.push(`${value} ${job.attempt}`);
      return handle?.(value, job);
    });
    await cluster.clock.advance(ms);
    await worker.close();
    return ran;
  };
  return { cluster, quire, calls, topic, work };
}

async function setUp(context: TestContext) {
  const [source, target] = [await side(context, 1), await side(context, 2)];
  await source.topic.create({ partitions: 1 });
  const lines: string[] = [];
  const mirror = new Mirror({
    source: quireSource({ source: source.quire, target: target.quire, stateKinds }),
    target: target.quire,
    choice: topicChoice({ topics: ["*"], exclude: [], groups: ["*"], prefix: "" }),
    followsSettings: true,
    clock: new FakeClock(),
    findings: new Findings((line) => lines.push(line)),
  });
  context.after(() => mirror.stop());
  const copy = {
    async mirror(): Promise<void> {
      await mirror.followTopics(true);
      await mirror.nameLeftOut();
      while (reportOf(mirror).lag > 0) for (const { cluster } of [source, target]) await cluster.clock.advance(0);
      await mirror.followGroups();
    },
    async restore({ groups = true } = {}): Promise<void> {
      const destination = new Destination(new MemoryStore());
      await createBackup(source.quire, destination, { topics: [], full: false, stateKinds, signal });
      const choices = { topics: [], renames: new Map(), stateKinds, replicasMax: 1, groups, access: true };
      const plan = await planRestore(
        target.quire,
        destination,
        await pointAt(destination, Number.POSITIVE_INFINITY),
        choices,
      );
      lines.push(planText({ ...plan, leftOut: await leftOutOfRestore(target.quire, plan, choices) }, undefined));
      await runRestore(target.quire, destination, plan, { signal });
    },
  };
  return { source, target, mirror, copy, said: () => lines.join(" ").replace(/\s+/g, " ") };
}

for (const way of ["mirror", "restore"] as const) {
  test(`after a ${way}, postponed and failed jobs wait, hold their keys, do not expire, and continue their attempts`, async (context) => {
    const { source, target, copy } = await setUp(context);
    await source.topic
      .queue("run")
      .create({ order: "key", retries: { attempts: 2, delayMsMin: 8 * HOUR_MS, delayMsMax: 8 * HOUR_MS } });
    await source.topic.send("postponed", { key: "a", expiresAt: new Date("2030-01-01T00:10Z") });
    await source.topic.send("behind", { key: "a" });
    await source.topic.send("failed", { key: "b" });
    await source.work(1_000, (value, job) => (value === "failed" ? assert.fail() : job.retryAfter(2 * HOUR_MS)));
    await copy[way]();
    assert.deepEqual([await target.work(HOUR_MS), await target.work(2 * HOUR_MS)], [[], ["postponed 2", "behind 1"]]);
    assert.deepEqual(await target.work(20 * HOUR_MS, () => assert.fail()), ["failed 2"]);
  });

  test(`after a ${way}, a paused tenant still waits`, async (context) => {
    const { source, target, copy } = await setUp(context);
    await source.topic.queue("run").create({ tenantLimits: { concurrency: 1 } });
    await source.topic.send("first", { tenant: "slow" });
    await source.work(5_000, (_, job) => job.pauseTenant(60_000));
    for (const tenant of ["slow", "other"]) await source.topic.send(tenant, { tenant });
    await copy[way]();
    assert.deepEqual(await target.work(20_000), ["other 1"]);
    assert.ok((await target.work(90_000)).includes("slow 1"));
  });

  test(`a ${way} gives no job its key ahead of a predecessor that it has as unfinished`, async (context) => {
    const { source, target, copy } = await setUp(context);
    await source.topic.queue("run").create({ order: "key", keepFinished: { ms: HOUR_MS } });
    for (const value of ["first", "second"]) await source.topic.send(value, { key: "a" });
    const captureJobs = source.calls.captureJobs.bind(source.calls);
    context.mock
      .method(source.calls, "captureJobs")
      .mock.mockImplementationOnce(async (...request: Parameters<typeof captureJobs>) => {
        const pages = await captureJobs(...request);
        await source.work(1_000, (value, job) => (value === "second" ? job.retryAfter(HOUR_MS) : undefined));
        return pages;
      });
    await copy[way]();
    assert.deepEqual(await target.work(2 * HOUR_MS), ["first 1", "second 1"]);
  });

  test(`a ${way} carries Kafka groups with their metadata, share groups, and the texts of topic configurations`, async (context) => {
    const { source, target, copy } = await setUp(context);
    await source.topic.sendAll(["a", "b"]);
    const position = { topic: "jobs", partition: 0, offset: 1, metadata: "stream time" };
    await source.calls.setKafkaOffsets("Billing App", [position]);
    await source.calls.restoreShareConfigs(limitOf("7"));
    await source.calls.configureQueue({
      topic: "jobs",
      group: "mailer",
      settings: { failuresMax: 4 },
      shareGroup: true,
    });
    await source.calls.setKafkaConfigs("jobs", { preallocate: "true" });
    await copy[way]();
    assert.deepEqual(await target.calls.kafkaOffsets("Billing App", () => true), [position]);
    assert.deepEqual(
      [await target.calls.shareConfigs(), await target.calls.kafkaConfigs("jobs")],
      [[limitOf("7")], { preallocate: "true" }],
    );
    const { shareGroup, retries } = await target.topic.queue("mailer").describe();
    assert.deepEqual([shareGroup, retries.attempts], [true, 4]);
  });
}

test("a mirror follows several pages of postponed jobs until they are promoted or done", async (context) => {
  const { source, target, copy } = await setUp(context);
  await source.topic.sendAll(Array.from({ length: 2_100 }, (_, n) => String(n)));
  await source.work(1_000, (_, job) => job.retryAfter(HOUR_MS));
  await copy.mirror();
  await source.topic.queue("run").promote({ partition: 0, offset: 0 });
  await source.work(1_000);
  await source.topic.queue("run").promote({ partition: 0, offset: 1 });
  await copy.mirror();
  assert.deepEqual(
    [await target.work(60_000), (await target.topic.queue("run").describe()).retrying],
    [["1 2"], 2_098],
  );
});

test("a mirror follows changed and removed configurations", async (context) => {
  const { source, target, copy } = await setUp(context);
  for (const value of ["7", "8", undefined]) {
    await source.calls.restoreShareConfigs({
      ...(value ? limitOf(value) : { group: "mailer", configs: [] }),
      replace: true,
    });
    await source.calls.setKafkaConfigs("jobs", { "segment.jitter.ms": value });
    await copy.mirror();
    assert.deepEqual(
      [
        (await target.calls.shareConfigs())[0]?.configs[0]?.value,
        (await target.calls.kafkaConfigs("jobs"))["segment.jitter.ms"],
      ],
      [value, value],
    );
  }
});

test("the longest offset metadata of many partitions is set and read in pages", async (context) => {
  const { topic, calls } = await side(context, 1);
  await topic.create({ partitions: 101 });
  const positions = Array.from({ length: 101 }, (_, partition) => ({
    topic: "jobs",
    partition,
    offset: 0,
    metadata: String(partition).padEnd(4_096),
  }));
  await calls.setKafkaOffsets("wide", positions);
  assert.deepEqual(await calls.kafkaOffsets("wide", () => true), positions);
  await assert.rejects(
    calls.setKafkaOffsets("wide", [{ topic: "jobs", partition: 0, offset: 0, metadata: "x".repeat(4_097) }]),
    { reason: "INVALID_FIELD" },
  );
});

test("a mirror is not caught up while a topic lacks its copy or its groups", async (context) => {
  const { source, mirror } = await setUp(context);
  const state = () => statusLine(reportOf(mirror), reportOf(mirror)).split(" · ")[1];
  assert.equal(state(), "preparing");
  for (const name of ["first", "second"]) {
    await source.quire.topic(name).create();
    await mirror.followTopics(true);
    assert.equal(state(), "preparing");
    await mirror.followGroups();
    await mirror.followTopics(true);
    assert.equal(state(), "caught up");
  }
});

async function withOtherState(context: TestContext) {
  const given = await setUp(context);
  const { quire, topic, calls } = given.source;
  await topic.schedule("nightly", "report", { everyMs: 24 * HOUR_MS });
  await topic.queue("run").create({ abandonAfterMs: 24 * HOUR_MS });
  await quire.groups().reset("readers", { topics: ["jobs"], to: "earliest" });
  await quire.security.createUser("alice", { roles: ["writers"] });
  await calls.restoreShareConfigs(limitOf("7"));
  return given;
}

test("a mirror and an export name only the left-out state that exists", async (context) => {
  const plain = await setUp(context);
  await plain.copy.mirror();
  assert.deepEqual([plain.said(), await leftOutOfExport(plain.source.quire, stateKinds)], ["", []]);
  const { source, copy, said } = await withOtherState(context);
  await copy.mirror();
  assert.equal(
    said(),
    "not copied: 1 user (alice) not copied: 1 schedule (nightly of jobs) not copied: the setting abandonAfterMs of 1 queue group (run of jobs)",
  );
  assert.deepEqual(await leftOutOfExport(source.quire, stateKinds), ["1 consumer group (readers)"]);
});

test("totals, progress and named producers are named by a mirror, the first backup and a restore, and not again by later backups", async (context) => {
  const { source, target, mirror, copy, said } = await setUp(context);
  const named = await source.cluster.connect({ producer: "billing" });
  for (const value of ["quick", "slow"]) await named.topic("jobs").send(value);
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  const worker = await source.topic.work("run", (value) => (value === "slow" ? released : undefined));
  await source.cluster.clock.advance(1_000);
  const lines = [
    "the totals of 1 queue group (run of jobs)",
    "the progress of running jobs in 1 queue group (run of jobs)",
    "the state of named producers in 1 topic (jobs)",
  ];
  await mirror.nameLeftOut();
  assert.equal(said(), lines.map((line) => `not copied: ${line}`).join(" "));
  const destination = new Destination(new MemoryStore());
  const backUp = () => createBackup(source.quire, destination, { topics: [], full: false, stateKinds, signal });
  const [first, second] = [await backUp(), await backUp()];
  assert.deepEqual([first.leftOut, second.leftOut, second.manifest.leftOut], [lines, [], lines]);
  await copy.restore();
  assert.ok(said().includes(`Not in the backup: - ${lines.join(" - ")}`));
  assert.equal((await target.topic.queue("run").describe()).totals.done, 0);
  release();
  await worker.close();
});

test("a backup of chosen topics names the rest of the cluster's state", async (context) => {
  const { source } = await withOtherState(context);
  const { manifest } = await createBackup(source.quire, new Destination(new MemoryStore()), {
    topics: ["jobs"],
    full: false,
    stateKinds,
    signal,
  });
  assert.deepEqual(manifest.leftOut, ["1 user (alice)", "the configurations of 1 share group (mailer)"]);
});

test("a restore names the state that the cluster keeps, and the groups that were not chosen", async (context) => {
  const { target, copy, said } = await withOtherState(context);
  await target.calls.restoreShareConfigs(limitOf("9"));
  await target.quire.security.createUser("alice");
  await copy.restore();
  assert.match(
    said(),
    /Not restored: - the roles of 1 user \(alice\), [a-z ]+ - the configurations of 1 share group \(mailer\), because the cluster keeps its own/,
  );
  await target.topic.delete();
  await copy.restore({ groups: false });
  assert.match(
    said(),
    /Not restored: - 1 consumer group \(readers\) - 1 queue group \(run of jobs\) - 1 schedule \(nightly of jobs\)/,
  );
});
