import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";
import { ClusterSimulation, type Outcome } from "./cluster-simulation.ts";

const RUN = { seed: 7, mode: "within", minutes: 0.5 } as const;

const outcomes = new Map<number, Promise<Outcome>>();
/** The outcome of `RUN` with this seed, which the tests share. */
function outcomeOf(seed: number): Promise<Outcome> {
  return outcomes.getOrInsertComputed(seed, () => new ClusterSimulation({ ...RUN, seed }).run());
}

test("the same seed gives the same trace, also in another process", async () => {
  const first = await outcomeOf(RUN.seed);
  const again = await new ClusterSimulation({ ...RUN, linesMax: 100 }).run();
  const script = `const { ClusterSimulation } = await import(${JSON.stringify(new URL("./cluster-simulation.ts", import.meta.url).href)});
    console.log((await new ClusterSimulation(${JSON.stringify(RUN)}).run()).hash);`;
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "--eval", script]);
  assert.equal(first.violation, undefined);
  assert.equal(again.hash, first.hash);
  assert.equal(stdout.trim(), first.hash);
  const { acknowledged, elections, handled } = first.tally;
  assert.ok(acknowledged > 0 && elections > 0 && handled > 0, JSON.stringify(first.tally));
});

test("another seed gives another trace", async () => {
  const [one, other] = [await outcomeOf(RUN.seed), await outcomeOf(1)];
  assert.notEqual(one.hash, other.hash);
});

test("a run whose producers send bursts has merged batches", async () => {
  const { violation, tally } = await outcomeOf(1);
  assert.equal(violation, undefined);
  assert.ok(tally.merged > 0, JSON.stringify(tally));
});

test("a run with queue groups repeats too, and has repeated calls, dead letters and carried records", async () => {
  const run = { ...RUN, seed: 2, minutes: 0.3, queues: true };
  const [first, again] = [
    await new ClusterSimulation(run).run(),
    await new ClusterSimulation({ ...run, linesMax: 100 }).run(),
  ];

  assert.equal(first.violation, undefined);
  assert.equal(again.hash, first.hash);
  const { repeatedCalls, deadLetters, carried } = first.tally;
  assert.ok(repeatedCalls > 0 && deadLetters > 0 && carried > 0, JSON.stringify(first.tally));
});

test("a run with transactions repeats too, and has committed and aborted records", async () => {
  const run = { ...RUN, seed: 1, minutes: 0.15, transactions: true };
  const [first, again] = [
    await new ClusterSimulation(run).run(),
    await new ClusterSimulation({ ...run, linesMax: 100 }).run(),
  ];

  assert.equal(first.violation, undefined);
  assert.equal(again.hash, first.hash);
  assert.ok(first.tally.committedRecords > 0 && first.tally.abortedRecords > 0, JSON.stringify(first.tally));
});

test("a run with operations repeats too, and has moved replicas", async () => {
  const run = { ...RUN, seed: 2, minutes: 0.2, pace: 1, operations: true };
  const [first, again] = [
    await new ClusterSimulation(run).run(),
    await new ClusterSimulation({ ...run, linesMax: 100 }).run(),
  ];

  assert.equal(first.violation, undefined);
  assert.equal(again.hash, first.hash);
  assert.ok(first.tally.movedReplicas > 0, JSON.stringify(first.tally));
});

test("a run with tiers repeats too, and reads history and pages from the store", async () => {
  const run = { ...RUN, seed: 5, minutes: 0.3, tiers: true };
  const [first, again] = [
    await new ClusterSimulation(run).run(),
    await new ClusterSimulation({ ...run, linesMax: 100 }).run(),
  ];

  assert.equal(first.violation, undefined);
  assert.equal(again.hash, first.hash);
  for (const figure of ["reads of history", "reads of pages", "deletions"])
    assert.ok((first.tally.tiers[figure] ?? 0) > 0, JSON.stringify(first.tally));
});

test("a mixed run repeats too, also with compression and without stack traces", async (context) => {
  const only = ["compression", "delays", "ordered queue group", "reader", "growth", "kill"];
  const run = { ...RUN, seed: 1, minutes: 0.1, mixed: true, only };
  const first = await new ClusterSimulation(run).run();
  const { stackTraceLimit } = Error;
  context.after(() => Object.assign(Error, { stackTraceLimit }));
  Error.stackTraceLimit = 0;
  const again = await new ClusterSimulation({ ...run, linesMax: 100 }).run();

  assert.equal(first.violation, undefined);
  assert.equal(again.hash, first.hash);
  assert.equal(first.tally.pairs["compression + growth"], 1);
});
