import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { createRequire } from "node:module";
import { join } from "node:path";
import { describe, test } from "node:test";
import { promisify } from "node:util";
import { InvariantError } from "../../src/base/assert.ts";
import { QuireError } from "../../src/client/index.ts";
import { startTestCluster, type TestClusterOptions } from "../../src/testing/index.ts";
import { TestMachine } from "../../src/testing/test-machine.ts";
import { clusterWithTopic, leaderOf } from "./support.ts";

/** Returns what a test can see of a run with two competing workers, retries and a failover. */
async function historyOf(seed: number): Promise<string[]> {
  const cluster = await startTestCluster({ seed, now: 1_800_000_000_000 });
  const quire = await cluster.connect();
  const topic = quire.topic<number>("numbers");
  await topic.create({ partitions: 2 });
  const history = [quire.clusterId];
  for (const name of ["a", "b"]) {
    await topic.work("workers", (value, { attempt, partition, offset }) => {
      history.push(`${name} runs ${value} from ${partition}/${offset} at ${cluster.clock.now()}`);
      if (attempt === 1) throw new Error("not now");
    });
  }
  const sent = Promise.all([1, 2, 3, 4, 5, 6].map((value) => topic.send(value, { key: String(value) })));
  cluster.kill(await leaderOf(topic));
  await sent;
  await cluster.clock.advance("1 minute");
  history.push(`leader ${await leaderOf(topic)}`);
  await cluster.stop();
  return history;
}

test("a seed repeats a run, also beside other clusters", async () => {
  const alone = await historyOf(7);
  const [same, other] = await Promise.all([historyOf(7), historyOf(8)]);
  assert.ok(alone.length >= 14);
  assert.deepEqual(same, alone);
  assert.notDeepEqual(other.slice(1), alone.slice(1));
});

test("a stopped cluster leaves no handle or listener, has loaded no native module, and refuses calls", async (t) => {
  const traces = () => [
    process.getActiveResourcesInfo().filter((kind) => kind !== "Immediate"),
    process.eventNames().map((name) => process.listenerCount(name as "exit")),
  ];
  const before = traces();
  const { cluster, topic } = await clusterWithTopic(t);
  const worker = await topic.work("workers", () => new Promise(() => undefined));
  await topic.send(1);
  await cluster.clock.advance(0);
  const closing = worker.close();
  await cluster[Symbol.asyncDispose]();
  await closing;

  assert.deepEqual(traces(), before);
  assert.deepEqual(
    Object.keys(createRequire(import.meta.url).cache).filter((file) => file.endsWith(".node")),
    [],
  );
  await assert.rejects(topic.send(2), QuireError);
  await assert.rejects(cluster.connect(), { reason: "CANCELLED", message: /the test cluster was stopped/ });
  await assert.rejects(cluster.clock.advance(1), { reason: "CANCELLED" });
  assert.throws(() => cluster.kill(1), { reason: "CANCELLED" });
});

test("a broken invariant in a broker fails the test's calls and `stop`, and not the process", async (t) => {
  const warn = t.mock.method(process, "emitWarning", () => undefined);
  const clockOf = t.mock.method(TestMachine.prototype, "clockOf");
  const cluster = await startTestCluster({ seed: 5 });
  const topic = (await cluster.connect()).topic("numbers");
  const broken = new InvariantError("offsets rise");
  clockOf.mock.calls[0]?.result?.soon(() => {
    throw broken;
  });

  await assert.rejects(topic.create(), QuireError);
  const failure = {
    reason: "INTERNAL",
    message: "the test cluster with seed 5 has failed: InvariantError: offsets rise",
    cause: broken,
  };
  await assert.rejects(cluster.clock.advance(1), failure);
  await assert.rejects(cluster.stop(), failure);
  assert.equal(warn.mock.callCount(), 1);
});

describe("beside each other", { concurrency: true }, () => {
  test("a process ends although its cluster was never stopped", async () => {
    const { stdout } = await promisify(execFile)(process.execPath, [join(import.meta.dirname, "forgetful-program.ts")]);
    assert.equal(stdout, "forgotten\n");
  });

  test("settings reach the brokers", async (t) => {
    const { quire, topic } = await clusterWithTopic(t, {
      brokers: 5,
      settings: { topics: { retentionMs: "3h" }, "retention.checkMs": "1s" },
    });
    assert.equal((await topic.describe()).settings.retentionMs, 10_800_000);
    assert.equal((await quire.cluster()).brokers.length, 5);
  });

  test("invalid options are refused with a remedy", async () => {
    const cases: [unknown, RegExp][] = [
      [3, /takes an object of options/],
      [{ broker: 3 }, /did you mean brokers\?/],
      [{ brokers: 0 }, /brokers is 0; use a whole number from 1 to 9/],
      [{ seed: "7" }, /seed is "7"; use a whole number/],
      [{ now: new Date("never") }, /now is NaN/],
      [{ settings: [] }, /settings is not an object/],
      [{ settings: { "produce.recordByteMax": 1 } }, /did you mean produce.recordBytesMax\?/],
      [{ settings: { produce: { recordBytesMax: "much" } } }, /produce.recordBytesMax is "much"/],
      [{ settings: { "kafka.listen": "127.0.0.1:0" } }, /settings has kafka.listen, which a test cluster cannot use/],
      [{ settings: { audit: { file: "audit.log" } } }, /settings has audit.file, which a test cluster cannot use/],
    ];
    for (const [options, message] of cases)
      await assert.rejects(startTestCluster(options as TestClusterOptions), { reason: "INVALID_SETTING", message });
  });

  test("invalid faults and durations are refused, and change nothing", async (t) => {
    const { cluster, topic } = await clusterWithTopic(t);
    assert.throws(() => cluster.kill(4), {
      reason: "INVALID_SETTING",
      message: "the broker is 4; use a whole number from 1 to 3",
    });
    assert.throws(() => cluster.partition([1], [2, 0]), /the broker is 0/);
    for (const groups of [[[1]], [[1], []], [[1], [1, 2]], [1, 2]])
      assert.throws(() => cluster.partition(...(groups as number[][])), /two or more lists/);
    cluster.kill(3);
    assert.throws(() => cluster.resume(3), /broker 3 was killed; start it with restart\(3\)/);
    for (const duration of ["10", "1 month", "-1 s", -1, Number.NaN, "101 years"])
      await assert.rejects(cluster.clock.advance(duration), /such as "10 minutes"/);
    await assert.rejects(cluster.connect({ lingerMs: -1 }), /lingerMs is -1/);
    assert.equal((await topic.send(1)).offset, 0);
  });
});
