/**
 * Flows, results and moved jobs in backups and mirrors. Each copy stands beside its original, with the prefix "copy.".
 */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { systemClock } from "../../../src/base/system-ports.ts";
import { decodeJobIndex, encodeJobIndex } from "../../../src/core/broker/formats/job-index.ts";
import { stateKinds } from "../../../src/installed/state-kinds.ts";
import { startTestCluster } from "../../../src/testing/start-test-cluster.ts";
import { createBackup } from "../../../src/tools/backup/create-backup.ts";
import { Destination } from "../../../src/tools/backup/destination.ts";
import { pruneBackups } from "../../../src/tools/backup/prune-backups.ts";
import { planRestore } from "../../../src/tools/backup/restore-plan.ts";
import { pointAt } from "../../../src/tools/backup/restore-point.ts";
import { runRestore } from "../../../src/tools/backup/run-restore.ts";
import { Findings } from "../../../src/tools/mirror/findings.ts";
import { Mirror } from "../../../src/tools/mirror/mirror.ts";
import { quireSource } from "../../../src/tools/mirror/quire-source.ts";
import { topicChoice } from "../../../src/tools/mirror/topic-choice.ts";
import { MemoryStore } from "../../core/object-store/memory-store.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { lowerFlowLimits } from "../../support/lower-flow-limits.ts";

const { signal } = new AbortController();
const HOUR_MS = 3_600_000;
/** The value of a child that is delayed by an hour. */
const LATE = 99;

async function setUp(context: TestContext, topics = ["numbers", "sums"]) {
  const cluster = await startTestCluster({ seed: 1, brokers: 1, now: Date.UTC(2030, 0) });
  context.after(() => cluster.stop());
  const { clock } = cluster;
  const quire = await cluster.connect();
  const topic = quire.topic<number>("numbers");
  await topic.create({ partitions: 1 });
  await quire.topic("sums").create({ partitions: 2 });
  const calls = await quire.backupCalls();
  context.mock.method(quire, "backupCalls", async () => calls);
  const destination = new Destination(new MemoryStore());
  const lines: string[] = [];
  const mirror = new Mirror({
    source: quireSource({ source: quire, target: quire, stateKinds }),
    target: quire,
    choice: topicChoice({ topics, exclude: [], groups: ["*"], prefix: "copy." }),
    followsSettings: true,
    clock: new FakeClock(),
    findings: new Findings((line) => lines.push(line)),
  });
  context.after(() => mirror.stop());
  const round = async (): Promise<void> => {
    await mirror.followTopics(true);
    await clock.advance(0);
    await mirror.followGroups();
  };
  const backUp = () => createBackup(quire, destination, { topics, full: false, stateKinds, signal });
  const restore = async ({ groups = true, timeMs = Number.POSITIVE_INFINITY } = {}): Promise<void> => {
    const choices = {
      topics,
      renames: new Map(topics.map((name) => [name, `copy.${name}`])),
      stateKinds,
      replicasMax: 1,
      groups,
      access: false,
    };
    const plan = await planRestore(quire, destination, await pointAt(destination, timeMs), choices);
    lines.push(...(plan.warnings ?? []));
    await runRestore(quire, destination, plan, { signal });
  };
  const sendFlow = (values: number[]) => {
    const children = values.map((value) => ({ topic, group: "run", value, delayMs: value === LATE ? HOUR_MS : 0 }));
    return quire.sendFlow({ topic: quire.topic("sums"), group: "add", value: 0, children });
  };
  /** Returns the values that have run. A result names the side that has computed it. */
  const work = async (prefix: string, ms = 1_000, padding = 0): Promise<number[]> => {
    const ran: number[] = [];
    const worker = await quire
      .topic<number>(`${prefix}numbers`)
      .work("run", (value) => ran.push(value) && `${prefix}${value}`.padEnd(padding));
    await clock.advance(ms);
    await worker.close();
    return ran;
  };
  /** Returns the results that each run of a parent has got. */
  const add = async (prefix: string): Promise<string[]> => {
    const ran: string[] = [];
    const worker = await quire.topic(`${prefix}sums`).work("add", async (_, job) => {
      ran.push((await job.children()).map(({ result }) => String(result).trim()).join());
    });
    await clock.advance("8 seconds");
    await worker.close();
    return ran.sort();
  };
  const ways = {
    restore: {
      save: backUp,
      takeOver: () =>
        pruneBackups(destination, { count: 1, afterMs: Number.POSITIVE_INFINITY }, { dryRun: false }).then(() =>
          restore(),
        ),
    },
    switch: { save: round, takeOver: async () => mirror.stop() },
  };
  return { cluster, clock, quire, topic, calls, destination, lines, round, backUp, restore, sendFlow, work, add, ways };
}

for (const way of ["restore", "switch"] as const) {
  test(`after a ${way}, each unfinished parent runs once with all results, and the original is not affected`, async (context) => {
    const { sendFlow, work, add, ways, lines } = await setUp(context);
    await sendFlow([1]);
    await work("");
    assert.deepEqual(await add(""), ["1"]);
    await sendFlow([2, LATE]);
    await ways[way].save();
    await sendFlow([3, 4]);
    await work("");
    await ways[way].save();
    await ways[way].takeOver();
    assert.deepEqual(
      [await work("copy.", 2 * HOUR_MS), await add("copy."), await add(""), lines],
      [[LATE], ["2,copy.99", "3,4"], ["3,4"], []],
    );
  });

  test(`a ${way} has the many pages of results of a parent without a group, whose children are forgotten`, async (context) => {
    const { sendFlow, work, add, ways, quire, clock } = await setUp(context);
    const values = [...Array(40).keys()];
    await sendFlow([...values, LATE]);
    await work("", 1_000, 60_000);
    await clock.advance("15 seconds");
    assert.equal(await quire.topic("numbers").queue("run").flow({ partition: 0, offset: 0 }), undefined);
    await ways[way].save();
    await ways[way].takeOver();
    assert.deepEqual([await work("copy.", 2 * HOUR_MS), await add("copy.")], [[LATE], [`${values},copy.99`]]);
  });

  test(`a ${way} keeps settings, results, moved times, ids and the retries of a job`, async (context) => {
    const { quire, topic, clock, work, ways, lines } = await setUp(context);
    const [queue, copy] = [topic.queue("run"), quire.topic<number>("copy.numbers")];
    await queue.create({ keepFinished: { ms: 24 * HOUR_MS }, tenantLimits: { concurrency: 3 } });
    for (const [value, jobId] of ["done", "earlier", "later", "replaced"].entries())
      await topic.send(value, { jobId, unique: true, delayMs: 2 * HOUR_MS });
    await queue.reschedule("done", { delayMs: HOUR_MS });
    await queue.reschedule("later", { delayMs: HOUR_MS });
    await ways[way].save();
    await queue.promote("done");
    assert.deepEqual(await work(""), [0]);
    await queue.promote("earlier");
    await queue.reschedule("later", { delayMs: 4 * HOUR_MS });
    await topic.send(4, { jobId: "replaced", replace: true, delayMs: 2 * HOUR_MS });
    await topic.send(5, { jobId: "once", retries: { attempts: 1 }, delayMs: 6 * HOUR_MS });
    await ways[way].save();
    await ways[way].takeOver();
    assert.deepEqual(
      [await copy.queue("run").result("done"), (await copy.queue("run").describe()).tenantLimits?.concurrency, lines],
      ["0", 3, []],
    );
    await copy.send(6, { jobId: "later", unique: true });
    assert.deepEqual(
      [await work("copy."), await work("copy.", 3 * HOUR_MS), await work("copy.", 2 * HOUR_MS)],
      [[1], [4], [2]],
    );
    await copy.work("run", () => Promise.reject(new Error("no good")));
    await clock.advance(2 * HOUR_MS);
    const { state, attempts } = (await copy.queue("run").job({ partition: 0, offset: 5 })) ?? {};
    assert.deepEqual([state, attempts], ["dead", 1]);
  });

  test(`a promoted job that has failed waits only for its back-off after a ${way}, also in a group with a filter`, async (context) => {
    const { topic, clock, work, ways } = await setUp(context);
    await topic.queue("run").create({ retries: { delayMsMin: 60_000 }, filter: { key: "k" } });
    await topic.queue("run").promote(await topic.send(1, { key: "k", delayMs: HOUR_MS }));
    await topic.work("run", () => Promise.reject(new Error("no good")));
    await clock.advance("1 second");
    await ways[way].save();
    await ways[way].takeOver();
    assert.deepEqual([await work("copy."), await work("copy.", 60_000)], [[], [1]]);
  });

  test(`a ${way} of only the parents warns, and they fail instead of using the original children`, async (context) => {
    const { quire, sendFlow, work, add, ways, lines } = await setUp(context, ["sums"]);
    await sendFlow([1]);
    await add("");
    await ways[way].save();
    await ways[way].takeOver();
    await work("");
    assert.match(lines.join(), /^sums:? has flows with jobs in topics that are left out \(numbers\)/);
    assert.deepEqual([await add("copy."), await add("")], [[], ["1"]]);
    assert.match(
      (await quire.topic("copy.sums").queue("add").jobs("dead"))[0]?.error ?? "",
      /topic (copy|not-restored)\.numbers is missing/,
    );
  });
}

test("a child that finishes just before a backup reads the progress comes with its result", async (context) => {
  const { calls, topic, sendFlow, work, add, backUp, restore } = await setUp(context);
  await topic.queue("run").create();
  await sendFlow([1]);
  const captureJobs = calls.captureJobs.bind(calls);
  context.mock.method(
    calls,
    "captureJobs",
    (...given: Parameters<typeof captureJobs>) => work("").then(() => captureJobs(...given)),
    { times: 1 },
  );
  await backUp();
  await restore();
  assert.deepEqual([await work("copy."), await add("copy.")], [[], ["1"]]);
});

for (const groups of [true, false]) {
  test(`a restore to a time ${groups ? "continues the flows of the earlier backup" : "without groups repeats its flows"}, and begins the added ones`, async (context) => {
    const { clock, sendFlow, work, add, backUp, restore } = await setUp(context);
    await sendFlow([1, LATE]);
    await work("");
    await backUp();
    await sendFlow([2]);
    await work("", 60_000);
    const timeMs = Number(clock.now()) - 30_000;
    await sendFlow([3]);
    await backUp();
    await restore({ groups, timeMs });
    await work("copy.", 2 * HOUR_MS);
    assert.deepEqual(await add("copy."), [groups ? "1,copy.99" : "copy.1,copy.99", "copy.2"]);
  });
}

for (const [way, backlogJobs] of ["without groups", "to a time", "with groups"].flatMap((way) => [
  [way, 100] as const,
  [way, 2] as const,
])) {
  test(`a restore ${way} runs more flows than its partitions have room for, with marks for ${backlogJobs}, also through a restart`, async (context) => {
    const { cluster, clock, quire, topic, sendFlow, work, backUp, restore } = await setUp(context);
    await topic.queue("run").create();
    await backUp();
    const values = [...Array(12).keys()];
    for (const value of values) await sendFlow([value, 20, 21]);
    await clock.advance("1 minute");
    await backUp();
    lowerFlowLimits(context, { admittedBytes: 1_500, backlogJobs });
    await restore({ groups: way !== "without groups", ...(way === "to a time" && { timeMs: clock.now() - 30_000 }) });
    const ran = await work("copy.", 60_000);
    // The backlog holds the other children back until parents have run. With groups, the backup's details bring all
    // jobs.
    assert.equal(ran.length < 36, way !== "with groups");
    cluster.restart(1);
    const sums: string[] = [];
    await quire
      .topic("copy.sums")
      .work("add", async (_, job) => sums.push((await job.children()).map(({ result }) => result).join()));
    await clock.advance("1 minute");
    ran.push(...(await work("copy.", HOUR_MS)));
    assert.deepEqual([ran.length, sums.sort()], [36, values.map((value) => `copy.${value},copy.20,copy.21`).sort()]);
  });
}

test("jobs beyond the marks of a restored backlog keep their delays, and other jobs pass them", async (context) => {
  const { cluster, clock, quire, topic, work, backUp, restore } = await setUp(context);
  const values = [...Array(8).keys()];
  for (const value of values) {
    const child = { topic, group: "run", value, priority: 1, ...(value === 7 && { delayMs: 5 * HOUR_MS }) };
    await quire.sendFlow({ topic: quire.topic("sums"), group: "add", value: 0, children: [child] });
    await topic.send(100 + value, value % 2 === 0 ? { delayMs: 2 * HOUR_MS } : {});
  }
  await topic.queue("run").create();
  await backUp();
  lowerFlowLimits(context, { admittedBytes: 1, backlogJobs: 2 });
  await restore({ groups: false });
  const queue = quire.topic("copy.numbers").queue("run");
  await queue.create();
  // Two marks of the backlog, and four of the other delayed jobs.
  assert.equal((await queue.describe()).delayed, 6);
  const last = (await topic.queue("run").jobs("delayed")).at(-1) ?? assert.fail();
  assert.deepEqual([(await queue.job(last))?.state, await queue.promote(last)], ["blocked", false]);
  assert.deepEqual((await work("copy.", 0)).filter((value) => value > 0).sort(), [101, 103, 105, 107]);
  cluster.restart(1);
  const ran: number[] = [];
  await quire.topic<number>("copy.numbers").work("run", (value) => void ran.push(value));
  await quire.topic("copy.sums").work("add", () => void ran.push(-1));
  await clock.advance(4 * HOUR_MS);
  assert.deepEqual(
    ran
      .splice(0)
      .filter((value) => value !== -1)
      .sort(),
    [1, 100, 102, 104, 106, 2, 3, 4, 5, 6],
  );
  await clock.advance(2 * HOUR_MS);
  assert.deepEqual([ran, (await quire.topic("copy.sums").queue("add").describe()).totals.done], [[7, -1], 8]);
});

for (const fate of ["keeps", "has no room for", "restarts without"]) {
  test(`a flow that a crowded partition forgets during a backup does not fail after a restore, if the leader ${fate} it`, async (context) => {
    const { cluster, clock, quire, calls, topic, sendFlow, work, add, backUp, restore } = await setUp(context);
    lowerFlowLimits(context, { keptBytes: 0, ...(fate === "has no room for" && { forgottenBytes: 0 }) });
    // A backup also repeats a capture that was slow by the clock of its machine.
    context.mock.method(systemClock, "wallMs", () => clock.now());
    await Promise.all([topic.queue("run").create(), quire.topic("sums").queue("add").create()]);
    await sendFlow([1]);
    const finish = async (): Promise<void> => {
      await clock.advance(0);
      await Promise.all([topic.work("run", () => {}), quire.topic("sums").work("add", () => {})]);
      await clock.advance(0);
      if (fate === "restarts without") cluster.restart(1);
    };
    const captureJobs = calls.captureJobs.bind(calls);
    // The backup finds the parent unfinished, and the child finished.
    const late: typeof captureJobs = async (queue, partition) => {
      if (queue.topic === topic.name) await finish();
      return await captureJobs(queue, partition);
    };
    context.mock.method(calls, "captureJobs", late, { times: 3 });
    const { warnings } = await backUp();
    assert.equal(await topic.queue("run").flow({ partition: 0, offset: 0 }), undefined, "the child is not forgotten");
    await restore();
    const runs = [await work("copy."), await add("copy.")];
    assert.deepEqual(
      [runs, (await quire.topic("copy.sums").queue("add").describe()).dead, warnings],
      [[[], fate === "keeps" ? ["undefined"] : []], 0, []],
    );
  });
}

test("a round of a mirror copies only the changed details, and all of them for a group that is created again", async (context) => {
  const { quire, topic, calls, sendFlow, work, round } = await setUp(context);
  await topic.queue("run").create({ keepFinished: { ms: 24 * HOUR_MS } });
  await sendFlow([1, LATE]);
  await topic.queue("run").reschedule(await topic.send(2), { delayMs: 5 * HOUR_MS });
  await work("", 1_000, 5_000);
  await round();
  const { mock } = context.mock.method(calls, "importDetails");
  await round();
  assert.equal(mock.callCount(), 0);
  await work("", 2 * HOUR_MS);
  await round();
  assert.deepEqual(
    mock.calls.map(({ arguments: [, page] }) => page.details.length < 500),
    [true, true, true],
  );
  const copy = quire.topic("copy.numbers").queue("run");
  await copy.delete();
  await round();
  assert.equal((await copy.jobs("finished")).length, 2);
});

for (const failing of ["copy.numbers", "copy.sums"]) {
  test(`no child counts as done while the details of ${failing} cannot be written`, async (context) => {
    const { quire, calls, sendFlow, work, round, lines } = await setUp(context);
    await sendFlow([1]);
    await work("");
    const original = calls.importDetails.bind(calls);
    const { mock } = context.mock.method(calls, "importDetails", (...given: Parameters<typeof original>) =>
      given[0].topic === failing ? Promise.reject(new QuireError("NOT_READY", "down")) : original(...given),
    );
    const waiting = () => round().then(async () => (await quire.topic("copy.numbers").queue("run").describe()).waiting);
    assert.equal(await waiting(), 1);
    mock.restore();
    assert.equal(await waiting(), 0);
    assert.match(lines.join(), /target: down,.*works again$/);
  });
}

test("a child that finishes after a mirror has read the details waits for the next round", async (context) => {
  const { topic, calls, sendFlow, work, add, round, ways } = await setUp(context);
  await topic.queue("run").create();
  await sendFlow([1]);
  const original = calls.exportDetails.bind(calls);
  let passes = 0;
  context.mock.method(calls, "exportDetails", async function* (...given: Parameters<typeof original>) {
    yield* original(...given);
    // Each of the two topics has three passes.
    if (++passes === 6) await work("");
  });
  await round();
  await ways.switch.takeOver();
  assert.deepEqual([await add(""), await work("copy."), await add("copy.")], [["1"], [1], ["copy.1"]]);
});

test("a broker refuses details for its own jobs, and copied jobs with invalid links or retries", async (context) => {
  const { quire, calls, sendFlow } = await setUp(context);
  await sendFlow([1]);
  const place = { topic: "numbers", topicId: "", partition: 0 };
  const { batches, nextOffset } = await quire.copier().read(place, 0, { waitMs: 1_000 });
  const { value: page } = await calls
    .exportDetails(place, { groups: [], cursor: Buffer.alloc(0), endOffset: 1 })
    .next();
  await assert.rejects(calls.importDetails(place, page, [], String), { reason: "NOT_A_COPY" });
  await quire.topic("other").create({ partitions: 1 });
  const writer = await quire.copier().writer({ topic: "other", partition: 0 }, ["origin"]);
  const flow = { flowId: "f", node: 1, group: "run", children: [{ topic: "t", partition: 0, node: 0, onFailure: 0 }] };
  for (const change of [{ flow }, { retries: { failuresMax: 2 ** 40, retryDelayMsMin: 0, retryDelayMsMax: 0 } }]) {
    const changed = (bytes: Buffer) =>
      encodeJobIndex({ occurrence: undefined, jobs: decodeJobIndex(bytes).jobs.map((job) => ({ ...job, ...change })) });
    await assert.rejects(
      writer.write({ batches: batches.map((batch) => ({ ...batch, jobs: changed(batch.jobs) })), nextOffset }),
      { reason: "INVALID_FIELD" },
    );
  }
});
