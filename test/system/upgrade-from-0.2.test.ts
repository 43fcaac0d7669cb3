import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { connect, type Quire } from "quiremq";
import { NEWEST_FEATURE_LEVEL } from "../../src/base/feature-level.ts";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { InProcessCluster } from "../support/in-process-cluster.ts";
import { type ReleasedVersion, releasedVersion } from "../support/released-version.ts";
import { runQuire } from "../support/run-quire.ts";
import { isWhole, MixedCluster, NODE_IDS } from "./mixed-cluster.ts";
import { numbers, sorted, untilQueue } from "./queue-workload.ts";
import { until } from "./test-cluster.ts";

const found = releasedVersion("0.2.0");
const released = found as ReleasedVersion;
const skip = typeof found === "string" && found;
const HOUR_MS = 3_600_000;
const JOBS_PER_ROUND = 12;

/** Leaves jobs in every state, a schedule, a table and the position of a consumer group. */
async function leaveState(quire: Quire): Promise<void> {
  const mail = quire.topic<string>("mail");
  await mail.create({ partitions: 1 });
  await mail.send("done", { key: "a", jobId: "first", deduplicateMs: HOUR_MS });
  await mail.send("dead", { key: "b" });
  await mail.send("held", { key: "b" });
  await mail.send("postponed", { key: "c" });
  await mail.send("delayed", { key: "d", delayMs: HOUR_MS });
  await mail.schedule("yearly", "greeting", { cron: "0 0 29 2 *", timeZone: "Europe/Berlin" });
  const worker = await mail.work(
    "mailer",
    (value, job) =>
      value === "dead" ? job.deadLetter("on purpose") : value === "postponed" ? job.retryAfter(HOUR_MS) : undefined,
    { order: "key", afterDeadLetter: "hold" },
  );
  await untilQueue(
    mail.queue("mailer"),
    ({ dead, unwrittenDeadLetters, retrying, totals }) => dead + retrying + totals.done === 3 && !unwrittenDeadLetters,
  );
  await worker.close();

  const prices = quire.topic<number>("prices");
  await prices.create({ partitions: 1, settings: { cleanup: "compact" } });
  for (const price of [1, 2, 3]) await prices.send(price, { key: "tea" });
  const read: unknown[] = [];
  const consumer = await prices.consume("readers", ({ value }) => read.push(value), { from: "earliest" });
  await until("the group has read all prices", () => read.includes(3));
  await consumer.close();
}

/** Checks what `leaveState` has left, and that the held job follows its dead letter. */
async function checkState(quire: Quire): Promise<void> {
  const mail = quire.topic<string>("mail");
  const queue = mail.queue("mailer");
  await untilQueue(queue, ({ dead, delayed }) => dead === 1 && delayed === 1);
  assert.deepEqual(
    (await quire.schedules()).map(({ name }) => name),
    ["yearly"],
  );
  await using table = await quire.topic<number>("prices").table();
  assert.equal(table.get("tea"), 3);
  assert.deepEqual(
    (await quire.groups().describe("readers")).partitions.map(({ lag }) => lag),
    [0],
  );

  const ran: string[] = [];
  await mail.send("new", { key: "e" });
  await using _worker = await mail.work("mailer", (value) => void (value !== "postponed" && ran.push(value)), {
    order: "key",
  });
  await until("a job with another key has passed the held one", () => ran.includes("new"));
  await queue.retryDead("all");
  await until("the dead letter and the held job have run", () => ran.length >= 3);
  assert.deepEqual(ran, ["new", "dead", "held"]);
}

async function checkJobFeaturesAreRefused(quire: Quire): Promise<void> {
  const topic = quire.topic("jobs");
  const queue = topic.queue("copier");
  const calls = [
    () => topic.send(-1, { jobId: "new", unique: true }),
    () => topic.send(-1, { retries: { attempts: 1 } }),
    () => quire.transaction((tx) => tx.send(topic, -1, { jobId: "new" })),
    () => quire.sendFlow({ topic, group: "copier", value: -1, children: [{ topic, value: -1 }] }),
    () => topic.schedule("new", -1, { everyMs: HOUR_MS, overlap: "skip" }),
    () => queue.update({ keepFinished: { ms: HOUR_MS } }),
    () => queue.update({ tenantLimits: { concurrency: 1 } }),
    () => queue.job("new"),
    () => queue.jobs("blocked"),
    () => queue.promote("new"),
    () => queue.flow({ partition: 0, offset: 0 }),
  ];
  for (const call of calls) await assert.rejects(call, { reason: "FEATURE_LEVEL_UNSUPPORTED" }, String(call));
}

test("a cluster of 0.2.0 keeps its jobs, schedules and groups through an upgrade, its client keeps working, and its backup is restored", {
  skip,
}, async () => {
  await using cluster = new MixedCluster(await freePorts(2 * NODE_IDS.length), released.program, {
    releaseHasHttp: true,
  });
  await Promise.all(NODE_IDS.map((nodeId) => cluster.run(nodeId, "released")));
  const oldClient = (await import(pathToFileURL(released.client).href)) as typeof import("../../src/client/index.ts");
  await using old = await oldClient.connect({ brokers: cluster.addresses });
  await using quire = await connect({ brokers: cluster.addresses });
  const settled = (what: string): Promise<void> => until(what, () => isWhole(quire).catch(() => false));
  await settled("the released cluster is whole");
  await leaveState(old);
  const backup = join(cluster.folder, "backup");
  const created = await runQuire(["backup", "create", backup, "--brokers", cluster.addresses.join()], {
    program: released.program,
  });
  assert.equal(created.code, 0, created.stderr);

  // Both clients send and work throughout. Each job is copied in a transaction, so a repeated or missing one shows in
  // `copies`.
  await quire.topic("jobs").create({ partitions: 3 });
  await quire.topic("copies").create({ partitions: 1 });
  for (const client of [old, quire])
    await client.topic<number>("jobs").work("copier", (value, { tx }) => tx.send(client.topic("copies"), value), {
      transactional: true,
      order: "key",
      concurrency: 4,
    });
  let sent = 0;
  const round = async (): Promise<void> => {
    const values = numbers(JOBS_PER_ROUND, sent);
    sent += JOBS_PER_ROUND;
    await Promise.all(
      values.map((value) =>
        (value % 2 === 0 ? old : quire)
          .topic("jobs")
          .send(value, { key: `key-${value % 5}`, priority: value % 3, tenant: `tenant-${value % 4}` }),
      ),
    );
    await untilQueue(quire.topic("jobs").queue("copier"), ({ totals }) => totals.done === sent);
  };
  const restart = async (nodeId: number, version: "released" | "this"): Promise<void> => {
    await Promise.all([round(), cluster.run(nodeId, version)]);
    await settled(`the cluster is whole after broker ${nodeId} runs ${version} version`);
  };

  await restart(1, "this");
  await restart(2, "this");
  await restart(1, "released");
  await checkJobFeaturesAreRefused(quire);
  // Either version may be the controller. That of 0.2.0 knows no higher level, and answers with the current one.
  await quire.raiseFeatureLevel().then(
    (unchanged) => assert.equal(unchanged, 8),
    (error) => assert.equal(error.reason, "FEATURE_LEVEL_UNSUPPORTED"),
  );
  await restart(1, "this");
  await restart(3, "this");
  assert.equal((await quire.cluster()).featureLevel, 8);
  const [level] = await Promise.all([quire.raiseFeatureLevel(), round()]);
  assert.equal(level, NEWEST_FEATURE_LEVEL);
  for (const nodeId of NODE_IDS) await restart(nodeId, "this");
  await round();

  const copies: number[] = [];
  for await (const { value } of quire.topic<number>("copies").read({ from: "earliest", to: "latest" }))
    copies.push(value ?? -1);
  assert.deepEqual(sorted(copies), numbers(sent));
  assert.equal(
    (await quire.topic("mail").send("again", { key: "a", jobId: "first", deduplicateMs: HOUR_MS })).duplicateOf,
    0,
  );
  await checkState(quire);
  await assert.rejects(cluster.run(3, "released"), /it has format 3, and this release knows formats up to 2/);

  await using target = await InProcessCluster.start({ brokers: 1 });
  await target.untilComplete(1);
  const restored = await runQuire(["restore", backup, "--brokers", target.addresses.join(), "--replicas", "1"]);
  assert.equal(restored.code, 0, restored.stderr);
  await checkState(await target.connect());
});
