/**
 * Backups of a cluster of three brokers, restored into a single broker. Each test has topics and a destination of its
 * own.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { Quire } from "../../src/client/index.ts";
import { FolderStore } from "../../src/core/object-store/folder-store.ts";
import { stateKinds } from "../../src/installed/state-kinds.ts";
import { type BackupOptions, createBackup } from "../../src/tools/backup/create-backup.ts";
import { Destination } from "../../src/tools/backup/destination.ts";
import { filesOf } from "../../src/tools/backup/manifest.ts";
import { pruneBackups } from "../../src/tools/backup/prune-backups.ts";
import { planRestore, type RestoreChoices } from "../../src/tools/backup/restore-plan.ts";
import { pointAt, pointOf, type RestorePoint } from "../../src/tools/backup/restore-point.ts";
import { type RestoreOptions, runRestore } from "../../src/tools/backup/run-restore.ts";
import { verifyBackups } from "../../src/tools/backup/verify-backups.ts";
import { MemoryStore } from "../core/object-store/memory-store.ts";
import { InProcessCluster } from "../support/in-process-cluster.ts";
import { ReusedQuire } from "../support/reused-quire.ts";
import { S3Server, withoutS3Server } from "../support/s3-server.ts";
import { Stubs } from "../support/stubs.ts";
import { until } from "./test-cluster.ts";

let clusters: [InProcessCluster, InProcessCluster];
let source: Quire;
let target: Quire;
let stubs: Stubs;
const { signal } = new AbortController();
const commands = new ReusedQuire();

before(async () => {
  clusters = await Promise.all([
    InProcessCluster.start({ flags: ["--retention-check-ms", "200"] }),
    InProcessCluster.start({ brokers: 1 }),
  ]);
  await clusters[0].untilComplete();
  [source, target] = await Promise.all([clusters[0].connect(), clusters[1].connect()]);
  stubs = new Stubs(clusters[0].addresses[0] as string);
});
after(() =>
  Promise.all([stubs.close(), commands.close(), ...clusters.map((cluster) => cluster[Symbol.asyncDispose]())]),
);

class Backups extends Destination {
  readonly #topics: string[];

  constructor(topic: string, store: Destination["store"] = new MemoryStore()) {
    super(store);
    this.#topics = [topic];
  }

  make(options: Partial<BackupOptions> = {}, from = source) {
    return createBackup(from, this, { topics: this.#topics, full: false, stateKinds, signal, ...options });
  }

  /** Restores the topics with a prefix before their names. */
  async restore(
    prefix: string,
    given?: RestorePoint,
    options: Partial<RestoreOptions & RestoreChoices> = {},
    into = target,
  ) {
    const point = given ?? (await pointAt(this, Number.POSITIVE_INFINITY));
    const renames = new Map(point.topics.map(({ name }) => [name, prefix + name]));
    const plan = await planRestore(into, this, point, {
      topics: [],
      renames,
      stateKinds,
      replicasMax: 1,
      groups: true,
      access: true,
      ...options,
    });
    await runRestore(into, this, plan, { signal, ...options });
    return plan;
  }
}

async function recordsOf<Value>(quire: Quire, topic: string) {
  const records = [];
  for await (const { partition, offset, value, key, timestampMs } of quire.topic<Value>(topic).read({ to: "latest" })) {
    records.push({ partition, offset, value, key, timestampMs });
  }
  return records.sort((a, b) => a.partition - b.partition || a.offset - b.offset);
}
const valuesOf = async <Value>(topic: string): Promise<Value[]> =>
  (await recordsOf<Value>(target, topic)).map(({ value }) => value);

async function offsetsOf(group: string, topic: string): Promise<number[]> {
  const { partitions } = await target.topic(topic).describe();
  const places = Array.from({ length: partitions }, (_, partition) => ({ topic, partition }));
  const exists = (await target.groups().list()).some(({ name }) => name === group);
  const positions = exists ? await target.copier().groupPositions(group, places) : [];
  return places.map(({ partition }) => positions.find((position) => position.partition === partition)?.offset ?? 0);
}

async function begin() {
  let producerId = 0;
  await until("the coordinators have leaders", async () => {
    ({ producerId } = await stubs
      .ask("TransactionService.RegisterProducer", { timeoutMs: 600_000 })
      .catch(() => ({ producerId: 0 })));
    return producerId > 0;
  });
  const participants: number[] = [];
  return {
    async write(topic: string, value: string): Promise<void> {
      const records = [{ value: Buffer.from(JSON.stringify(value)) }];
      participants.push(
        (await stubs.ask("ProduceService.Append", { topic, partition: 0, records, producerId, transactional: true }))
          .participant,
      );
    },
    end: (commit: boolean) => stubs.ask("TransactionService.EndTransaction", { producerId, commit, participants }),
  };
}

/** Returns a time after everything that was accepted so far, and before all that follows. */
async function moment(topic: string): Promise<number> {
  const calls = await source.backupCalls();
  const now = async () => (await calls.capture([{ topic, topicId: "", partition: 0 }])).timeMs;
  const timeMs = (await now()) + 100;
  await until("the cluster time has passed", async () => (await now()) > timeMs + 100);
  return timeMs;
}

const quire = (cluster: 0 | 1 | undefined, args: string[], environment = {}) =>
  commands.run([...args, ...(cluster === undefined ? [] : ["--brokers", clusters[cluster].addresses.join()])], {
    environment,
  });

test("the command line brings back one topic alone, or a whole cluster: records, settings, offsets, users, rules and quotas", async () => {
  const folder = path.join(clusters[0].folder, "whole");
  const { settings } = await source.topic("shop").create({
    partitions: 2,
    settings: { retentionMs: 86_400_000, cleanup: "compact-delete", compactionLagMs: 3_600_000 },
  });
  const zipping = await clusters[0].connect({ compression: "gzip" });
  await Promise.all(
    Array.from({ length: 200 }, (_, n) => zipping.topic("shop").send({ n }, { key: `k${n}`, partition: n % 2 })),
  );
  await source.topic("shop").trim(1, 30);
  await source.groups().reset("billing", { topics: ["shop"], to: { offset: 40 } });
  await source.topic("chosen").create({ replicas: 1 });
  await source.topic("chosen").send("only");
  await source.security.createUser("ada", { roles: ["ops"] });
  await source.security.changeRules({
    add: [{ principal: "role:ops", operation: "read", resource: "topic", name: "shop" }],
  });
  await source.security.setQuota({ user: "ada", connections: 5 });
  assert.match((await quire(0, ["backup", "create", folder])).stdout, /^Backup \S+ is complete: 2 topics, \d+ records/);

  const refused = await quire(1, ["restore", folder]);
  assert.match(refused.stderr, /has 3 replicas.*use --replicas 1/);
  assert.match(
    (await quire(1, ["restore", folder, "--replicas", "1", "--dry-run"])).stdout,
    /shop +create +2 +1 +1 .*1 user, 1 rule and 1 quota.*Nothing was changed/s,
  );
  assert.match(
    (await quire(1, ["restore", folder, "--replicas", "1", "--dry-run", "--no-groups", "--no-access"])).stdout,
    /shop +create +2 +1 +0 .* to copy\./s,
  );
  assert.deepEqual(await target.topics(), []);
  const accessOf = ({ security }: Quire) => Promise.all([security.users(), security.rules(), security.quotas()]);
  assert.equal((await quire(1, ["restore", folder, "--topic", "chosen"])).code, 0);
  assert.deepEqual([(await target.topics()).map(({ name }) => name), await valuesOf("chosen")], [["chosen"], ["only"]]);
  assert.deepEqual([await target.groups().list(), await accessOf(target)], [[], [[], [], []]]);
  assert.equal((await quire(1, ["restore", folder, "--replicas", "1"])).code, 0);
  assert.deepEqual(await recordsOf(target, "shop"), await recordsOf(source, "shop"));
  assert.deepEqual(
    [(await target.topic("shop").describe()).settings, await offsetsOf("billing", "shop")],
    [settings, [40, 40]],
  );
  assert.deepEqual(await accessOf(target), await accessOf(source));
  await target.security.deleteUser("ada");
  assert.deepEqual(
    [(await quire(1, ["restore", folder, "--replicas", "1"])).code, await target.security.users()],
    [0, []],
  );
  assert.equal((await target.topic("shop").send({}, { key: "k", partition: 0 })).offset, 100);

  const [chunk] = fs
    .readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((name) => /-[0-9a-f]{64}$/.test(name));
  fs.writeFileSync(path.join(folder, chunk as string), "X", { flag: "r+" });
  const verified = await quire(undefined, ["backup", "verify", folder]);
  assert.deepEqual([verified.code, verified.stdout.includes(`${chunk} does not match its checksum`)], [1, true]);
});

test("a bucket serves as a destination", { skip: withoutS3Server }, async () => {
  await using server = await S3Server.start();
  const run = async (cluster: 0 | 1 | undefined, ...args: string[]) =>
    JSON.parse((await quire(cluster, [...args, "--json"], server.environment)).stdout);
  const url = "s3://backups/quire";
  await source.topic("bucket").create({ replicas: 1 });
  for (const value of [1, 2]) {
    await source.topic("bucket").send(value);
    await run(0, "backup", "create", url, "--topic", "buck*");
  }
  const { deleted, kept, files } = await run(undefined, "backup", "prune", url, "--keep", "1");
  assert.deepEqual([deleted.length, files], [1, 1]);
  assert.equal((await run(1, "restore", url)).backup, kept[0]);
  assert.deepEqual(await valuesOf("bucket"), [1, 2]);
});

test("amid transfers and moving leaders, every backup has whole transactions, with the offsets and jobs that they have committed", async () => {
  type Entry = { readonly id: string; readonly by: string; readonly amount: number };
  const [orders, ledger] = [source.topic<number>("bank.orders"), source.topic<Entry>("bank.ledger")];
  await Promise.all([
    orders.create({ partitions: 2 }),
    ledger.create({ partitions: 4 }),
    source.topic("bank.mails").create(),
  ]);
  const transfer = (
    by: string,
    { partition, offset }: { partition: number; offset: number },
  ): [Entry, { partition: number }][] =>
    [1, -1].map((sign, at) => [
      { id: `${partition}:${offset}`, by, amount: sign * (offset + 1) },
      { partition: (offset + at) % 4 },
    ]);
  const running = await Promise.all([
    orders.consume(
      "teller",
      (record, { tx }) => transfer("teller", record).forEach((entry) => tx.send(ledger, ...entry)),
      {
        transactional: true,
        commitIntervalMs: 10,
        from: "earliest",
      },
    ),
    orders.work("clerk", (_, job) => transfer("clerk", job).forEach((entry) => job.tx.send(ledger, ...entry)), {
      transactional: true,
      concurrency: 8,
    }),
    orders.consume(
      "mailer",
      async ({ partition, offset }) => void (await source.topic("bank.mails").send(`${partition}:${offset}`)),
      {
        from: "earliest",
        commitIntervalMs: 10,
      },
    ),
  ]);
  let sent = 0;
  let isDone = false;
  const load = (async () => {
    while (!isDone) await Promise.all([...[0, 1].map((partition) => orders.send(sent++, { partition })), sleep(40)]);
  })();
  const backups = new Backups("bank.*");
  const points: RestorePoint[] = [];
  try {
    for (let round = 0; round < 3; round++) {
      const seen = (await recordsOf(source, ledger.name)).length;
      await until("further committed transfers", async () => (await recordsOf(source, ledger.name)).length > seen + 40);
      const [{ manifest }] = await Promise.all([
        backups.make(),
        ledger.transferLeader(round, 1 + (round % 3)).catch(() => {}),
      ]);
      points.push(pointOf(manifest));
    }
  } finally {
    isDone = true;
    await Promise.all([load, ...running.map((each) => each.close())]);
  }
  for (const [n, point] of points.entries()) {
    await backups.restore(`${n}.`, point);
    const [entries, all, mails] = await Promise.all([
      valuesOf<Entry>(`${n}.bank.ledger`),
      recordsOf(target, `${n}.bank.orders`),
      valuesOf<string>(`${n}.bank.mails`),
    ]);
    const idsOf = (places: readonly { partition: number; offset: number }[]) =>
      places.map(({ partition, offset }) => `${partition}:${offset}`).sort();
    const passed = async (group: string) =>
      offsetsOf(group, `${n}.bank.orders`).then((at) =>
        idsOf(all.filter(({ partition, offset }) => offset < (at[partition] ?? 0))),
      );
    const booked = (by: string) =>
      entries
        .filter((entry) => entry.by === by && entry.amount > 0)
        .map(({ id }) => id)
        .sort();
    const waiting = new Set(
      idsOf(await target.topic(`${n}.bank.orders`).queue("clerk").jobs("waiting", { limit: 100_000 })),
    );
    assert.ok(entries.length > 0);
    assert.equal(
      entries.reduce((sum, { amount }) => sum + amount, 0),
      0,
    );
    assert.deepEqual(booked("teller"), await passed("teller"));
    assert.deepEqual(
      booked("clerk"),
      idsOf(all).filter((id) => !waiting.has(id)),
    );
    assert.deepEqual(
      (await passed("mailer")).filter((id) => !mails.includes(id)),
      [],
    );
  }
});

test("commits wait during a pause, and a pause that has run out is reported", async () => {
  await source.topic("paused").create();
  const calls = await source.backupCalls();
  const [first, second] = [await begin(), await begin()];
  await first.write("paused", "first");
  const token = await calls.pauseCommits(10_000);
  const committed = first.end(true);
  await second.write("paused", "second");
  assert.equal((await calls.capture([{ topic: "paused", topicId: "", partition: 0 }])).partitions[0]?.open.length, 2);
  assert.equal(await calls.resumeCommits(token), true);
  await committed;
  const short = await calls.pauseCommits(500);
  await second.end(true);
  assert.equal(await calls.resumeCommits(short), false);
});

test("an open transaction holds up no backup, and is in the first one after its commit", async () => {
  await source.topic("open").create();
  const backups = new Backups("open");
  const [commits, aborts] = [await begin(), await begin()];
  await commits.write("open", "committed");
  await source.topic("open").send("plain");
  await aborts.write("open", "aborted");
  await backups.make();
  await backups.restore("during.");
  await Promise.all([commits.end(true), aborts.end(false)]);
  await backups.make();
  await backups.restore("after.");
  assert.deepEqual(
    (await recordsOf(target, "during.open")).map(({ offset, value }) => [offset, value]),
    [[1, "plain"]],
  );
  assert.deepEqual(
    [await valuesOf("after.open"), (await target.topic("after.open").offsets("latest")).get(0)],
    [["committed", "plain"], 3],
  );
});

test("a point in time has the records until then, no part of a later transaction, and the offsets of the backup before, which can also be chosen", async () => {
  await Promise.all(["time.a", "time.b"].map((name) => source.topic(name).create()));
  const folder = path.join(clusters[0].folder, "time");
  const backups = new Backups("time.*", new FolderStore(folder));
  await source.topic("time.a").send("old");
  await source.groups().reset("timed", { topics: ["time.a"], to: "latest" });
  const { manifest } = await backups.make();
  const [early, straddling] = [await begin(), await begin()];
  for (const topic of ["time.a", "time.b"]) await early.write(topic, "early");
  await early.end(true);
  await straddling.write("time.a", "straddling");
  await source.topic("time.a").send("in time");
  const timeMs = await moment("time.a");
  await straddling.write("time.b", "straddling");
  await straddling.end(true);
  await Promise.all([source.topic("time.a").send("late"), source.topic("time.c").create()]);
  await source.groups().reset("timed", { topics: ["time.a"], to: "latest" });
  await backups.make();
  const restore = async (...flags: string[]) =>
    JSON.parse((await quire(1, ["restore", folder, "--replicas", "1", "--json", ...flags])).stdout);
  const { topics } = await restore("--time", new Date(timeMs).toISOString());
  assert.deepEqual(
    [topics.length, await valuesOf("time.a"), await valuesOf("time.b")],
    [2, ["old", "early", "in time"], ["early"]],
  );
  assert.deepEqual(await offsetsOf("timed", "time.a"), [1]);
  const { backup } = await restore("--backup", manifest.id, "--topic", "time.a", "--rename", "time.a=older");
  assert.deepEqual([backup, await valuesOf("older")], [manifest.id, ["old"]]);
});

test("a queue group comes back with its settings, dead letters, schedules, and the delayed jobs that retention has passed", async () => {
  const topic = source.topic<string>("jobs");
  await topic.create({ settings: { retentionMs: 1_000, segmentAgeMs: 1_000 } });
  const worker = await topic.work("run", (value, job) => (value === "bad" ? job.deadLetter("no good") : undefined), {
    retries: { attempts: 7 },
  });
  await topic.send("carried", { delayMs: 3_600_000, jobId: "one", priority: 3 });
  for (const value of ["good", "bad"]) await topic.send(value);
  await topic.schedule("yearly", "tick", { cron: "0 0 29 2 *", key: "k" });
  await until("retention has passed the jobs", async () => (await topic.offsets("earliest")).get(0) === 3);
  await topic.update({ settings: { retentionMs: 0 } });
  await topic.send("good");
  await until("the job is done", async () => (await topic.queue("run").describe()).totals.done === 2);
  await worker.close();
  await Promise.all([topic.send("waits"), topic.send("delayed", { delayMs: 3_600_000 })]);
  const backups = new Backups("jobs*");
  await backups.make();
  await backups.restore("");
  const factsOf = async (client: Quire) => {
    const queue = client.topic("jobs").queue("run");
    const { settings } = (await (await client.backupCalls()).queues()).find((each) => each.topic === "jobs") ?? {};
    const [delayed, dead] = [await queue.jobs("delayed"), await queue.jobs("dead")];
    return {
      settings,
      delayed,
      dead,
      schedules: await client.schedules({ topic: "jobs" }),
      letters: await recordsOf(client, "jobs.run.dead"),
    };
  };
  const facts = await factsOf(target);
  assert.deepEqual([facts.delayed.length, facts.dead.length, facts], [2, 1, await factsOf(source)]);
  await backups.restore("beside.", undefined, { replicasMax: 3 }, source);
  const beside = await source.topic("beside.jobs").queue("run").describe();
  assert.deepEqual([beside.waiting, beside.delayed, beside.dead], [1, 2, 1]);
  await backups.restore("bare.", undefined, { groups: false });
  await assert.rejects(backups.restore("bare."), {
    reason: "TOPIC_ALREADY_EXISTS",
    message: /not the queue group run/,
  });
  await backups.restore("");
  const ran: string[] = [];
  await target.topic<string>("jobs").work("run", (value) => void ran.push(value));
  await target.topic("jobs").queue("run").retryDead("all");
  await until("both jobs have run", () => ran.length >= 2);
  assert.deepEqual(ran.sort(), ["bad", "waits"]);
});

test("a compacted topic keeps its offsets, and a key stays deleted after its tombstone has gone between two backups", async () => {
  const topic = source.topic<string>("table");
  await topic.create({ settings: { cleanup: "compact", tombstoneRetentionMs: 1_000 } });
  await Promise.all(["kept", "deleted", "changed"].map((key) => topic.send("old", { key })));
  const backups = new Backups("table");
  await backups.make();
  await Promise.all([topic.sendTombstone("deleted"), topic.send("new", { key: "changed" })]);
  await until("the tombstone is removed", async () => (await recordsOf(source, "table").catch(() => [])).length === 2);
  await backups.make();
  await backups.restore("");
  assert.deepEqual(await recordsOf(target, "table"), await recordsOf(source, "table"));
});

test("an interrupted backup and an interrupted restore continue, and a restore mixes with nothing", async () => {
  const topic = source.topic<string>("long");
  await topic.create();
  for (let n = 0; n < 6; n++) await topic.send(String(n).repeat(600_000));
  const backups = new Backups("long");
  const interrupted = (afterBytes: number) => {
    const stop = new AbortController();
    return { signal: stop.signal, onProgress: (_: number, bytes: number) => void (bytes > afterBytes && stop.abort()) };
  };
  await assert.rejects(backups.make({ chunkBytes: 1, ...interrupted(1_000_000) }), { name: "AbortError" });
  assert.deepEqual(await backups.ids(), []);
  const { manifest } = await backups.make({ chunkBytes: 1 });
  assert.ok(manifest.writtenBytes < 2_500_000, `${manifest.writtenBytes} bytes were written again`);

  for (const prefix of ["", "mixed."])
    await assert.rejects(backups.restore(prefix, undefined, interrupted(1_000_000)), { name: "AbortError" });
  const [{ action, bytes } = { action: "", bytes: 0 }] = (await backups.restore("")).topics;
  assert.deepEqual(
    [action, bytes < 2_500_000, await recordsOf(target, "long")],
    ["continue", true, await recordsOf(source, "long")],
  );
  await target.topic("long").send("in use");
  await backups.restore("");
  await target.topic("mixed.long").send("foreign");
  await assert.rejects(backups.restore("mixed."), { reason: "NOT_A_COPY" });
  await target.topic("own.long").create();
  await target.topic("own.long").send("own");
  await assert.rejects(backups.restore("own."), { reason: "TOPIC_ALREADY_EXISTS", message: /has records/ });
  await backups.make();
  await assert.rejects(backups.restore(""), { reason: "TOPIC_ALREADY_EXISTS", message: /belongs to another restore/ });
  await assert.rejects(backups.make({}, target), { reason: "CLUSTER_MISMATCH" });
});

test("a topic that is created again is copied whole, pruning keeps what is needed, and a missing chunk stops a restore before it begins", async () => {
  const topic = source.topic<string>("again");
  const backups = new Backups("again");
  const manifests = [];
  for (const value of ["first", "second"]) {
    if (value === "second") await topic.delete();
    await topic.create();
    await topic.send(value);
    manifests.push((await backups.make()).manifest);
  }
  for (const [n, manifest] of manifests.entries()) await backups.restore(`${n}.`, pointOf(manifest));
  assert.deepEqual([await valuesOf("0.again"), await valuesOf("1.again")], [["first"], ["second"]]);
  const { manifest } = await backups.make();
  const prune = (afterMs: number, dryRun: boolean) => pruneBackups(backups, { count: 1, afterMs }, { dryRun });
  assert.deepEqual(
    [
      (await prune(0, false)).deleted,
      (await prune(Number.POSITIVE_INFINITY, true)).files,
      (await backups.ids()).length,
    ],
    [[], 1, 3],
  );
  await prune(Number.POSITIVE_INFINITY, false);
  const keys = [...filesOf(manifest).keys()];
  assert.deepEqual([await backups.ids(), [...(await backups.chunkSizes()).keys()]], [[manifest.id], keys]);
  await backups.store.delete(keys[0] as string);
  assert.deepEqual((await verifyBackups(backups, [manifest.id], () => {}))[0]?.problems, [
    { file: keys[0], problem: "is missing" },
  ]);
  await assert.rejects(backups.restore("2."), { reason: "BACKUP_DAMAGED" });
  assert.deepEqual(await target.topics({ prefix: "2.again" }), []);
  await backups.store.put(`backups/${manifest.id}.jsonl`, Buffer.from("{}\n{}\n"));
  await assert.rejects(prune(0, false), { reason: "BACKUP_DAMAGED" });
  assert.match((await backups.make()).warnings.join(), /is damaged, so everything was read again/);
});
