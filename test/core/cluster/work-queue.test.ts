import assert from "node:assert/strict";
import { test } from "node:test";
import { WorkQueue } from "../../../src/core/cluster/work-queue.ts";
import { ManualClock } from "./manual-clock.ts";

function setUp(concurrency = 2) {
  const clock = new ManualClock();
  const log: string[] = [];
  const ends = new Map<string, (outcome: "done" | "again") => void>();
  const queue = new WorkQueue<string>({
    clock,
    concurrency,
    retryMsMin: 100,
    retryMsMax: 400,
    run: (key) => {
      log.push(key);
      return new Promise((resolve) => ends.set(key, resolve));
    },
  });
  const end = async (key: string, outcome: "done" | "again"): Promise<void> => {
    ends.get(key)?.(outcome);
    await clock.settle();
  };
  return { clock, log, queue, end };
}

test("a few keys run at once, in order, and each only once", async () => {
  const { log, queue, end } = setUp();
  for (const key of ["a", "b", "c", "a"]) queue.add(key);
  assert.deepEqual(log, ["a", "b"]);
  await end("b", "done");
  assert.deepEqual(log, ["a", "b", "c"], "a is still running");
  await end("a", "done");
  assert.deepEqual(log, ["a", "b", "c", "a"], "a changed key runs again");
  await end("c", "done");
  await end("a", "done");
  assert.equal(queue.size, 0);
});

test("a key never runs twice at the same time", async () => {
  const { log, queue, end } = setUp();
  queue.add("a");
  queue.add("a");
  assert.deepEqual(log, ["a"]);
  await end("a", "done");
  assert.deepEqual(log, ["a", "a"]);
});

test("unfinished keys are tried again after growing pauses, with one timer for all", async () => {
  const { clock, log, queue, end } = setUp();
  queue.add("a");
  await end("a", "again");
  await clock.advance(100);
  await end("a", "again");
  queue.add("b");
  await end("b", "again");
  assert.equal(clock.timers, 1);
  await clock.advance(100);
  assert.deepEqual(log, ["a", "a", "b", "b"], "b waits 100 ms although a waits 200");
  await end("b", "done");
  await clock.advance(100);
  assert.deepEqual(log, ["a", "a", "b", "b", "a"]);
  await end("a", "done");
  assert.equal(clock.timers, 0);
});

test("a changed key runs at once, and its pauses start again from the shortest", async () => {
  const { clock, log, queue, end } = setUp();
  queue.add("a");
  await end("a", "again");
  await clock.advance(100);
  await end("a", "again");
  queue.add("a");
  assert.equal(log.length, 3);
  await end("a", "again");
  await clock.advance(100);
  assert.equal(log.length, 4);
});

test("stopping waits for running work and starts no more", async () => {
  const { clock, log, queue, end } = setUp(1);
  queue.add("a");
  queue.add("b");
  let stopped = false;
  const stopping = queue.stop().then(() => {
    stopped = true;
  });
  await clock.settle();
  assert.equal(stopped, false);
  await end("a", "again");
  await stopping;
  queue.add("c");
  assert.deepEqual(log, ["a"]);
  assert.equal(clock.timers, 0);
});

test("the sources of keys take turns", async () => {
  const { log, queue, end } = setUp(1);
  for (const key of ["a1", "a2", "a3", "a4", "b1", "b2"]) queue.add(key, key[0]);
  for (let at = 0; at < 6; at++) await end(log[at] ?? assert.fail(), "done");
  assert.deepEqual(log, ["a1", "a2", "b1", "a3", "b2", "a4"]);
});
