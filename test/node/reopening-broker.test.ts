import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../src/base/errors.ts";
import { silentLogger } from "../../src/base/ports.ts";
import { type BrokerRun, ReopeningBroker, type RunOptions } from "../../src/node/reopening-broker.ts";
import { BrokerMetrics } from "../../src/server/observe/broker-metrics.ts";
import { FakeClock, settle } from "../support/fake-clock.ts";

/** A broker whose runs consist of one gauge, which reports the number of the run. */
async function setUp() {
  const clock = new FakeClock();
  const metrics = new BrokerMetrics({ clock });
  const disk = { startError: undefined as Error | undefined, closing: Promise.resolve(), failAndHeal: (): void => {} };
  const counts = { starts: 0, stops: 0 };
  const startRun = async (options: RunOptions): Promise<BrokerRun> => {
    const number = ++counts.starts;
    options.metrics.gauge("quire_brokers", (report) => report(number, {}));
    if (disk.startError !== undefined) throw disk.startError;
    const monitor = {
      health: "failing",
      canReopen: false,
      isBroken: false,
      watch(changed: () => void): () => void {
        disk.failAndHeal = () => {
          monitor.canReopen = true;
          changed();
        };
        return () => {};
      },
    };
    const stop = async (): Promise<void> => {
      await disk.closing;
      counts.stops += 1;
    };
    return {
      monitor,
      stop,
      failed: new Promise(() => {}),
      lostMetadata: new Promise(() => {}),
    } as unknown as BrokerRun;
  };
  const options = { startRun, hungAfterMs: 2_000, clock, logger: silentLogger };
  const broker = await ReopeningBroker.start(options, { metrics, signal: new AbortController().signal });
  const pass = async (ms: number): Promise<void> => {
    await settle();
    clock.advance(ms);
    await settle();
  };
  return { broker, metrics, disk, counts, pass };
}

test("the first reopening begins at once and later ones after longer pauses, and only the last run has gauges", async () => {
  const { metrics, disk, counts, pass } = await setUp();
  disk.failAndHeal();
  await pass(0);
  for (const pauseMs of [1_000, 2_000, 4_000]) {
    const { starts } = counts;
    disk.failAndHeal();
    await pass(pauseMs - 1);
    assert.equal(counts.starts, starts);
    await pass(1);
    assert.deepEqual(counts, { starts: starts + 1, stops: starts });
  }
  assert.deepEqual((await metrics.collect()).find(({ name }) => name === "quire_brokers")?.numbers, [5]);
});

test("a broker is not live while its files do not close or its folder does not open, and keeps trying", async () => {
  const { broker, disk, counts, pass } = await setUp();
  let close = (): void => {};
  disk.closing = new Promise((resolve) => {
    close = resolve;
  });
  disk.startError = new QuireError("REPLICA_FAILED", "the disk has failed");
  disk.failAndHeal();
  await pass(0);
  assert.match(broker.notReady ?? "", /reopens its data folder/);
  assert.equal(broker.notLive, undefined);
  await pass(60_000);
  assert.match(broker.notLive ?? "", /do not close/);
  assert.equal(counts.starts, 1, "two runs never use the folder together");
  close();
  await pass(0);
  assert.match(broker.notLive ?? "", /cannot be reopened: the disk has failed/);
  disk.startError = undefined;
  await pass(1_000);
  assert.deepEqual([broker.notLive, broker.notReady], [undefined, undefined]);
});

test("a reopening that keeps finding damage ends the broker like a start", async () => {
  const { broker, disk, counts, pass } = await setUp();
  disk.startError = new QuireError("LOG_CORRUPT", "both copies are damaged");
  disk.failAndHeal();
  for (let pauses = 0; pauses < 5; pauses++) await pass(32_000);
  assert.equal(await broker.failed, disk.startError);
  await broker.stop();
  assert.deepEqual(counts, { starts: 6, stops: 1 });
});

test("a stop during a reopening starts no further run", async () => {
  const { broker, disk, counts, pass } = await setUp();
  disk.startError = new QuireError("DISK_FULL", "the disk is full");
  disk.failAndHeal();
  await pass(0);
  await broker.stop();
  await pass(60_000);
  assert.deepEqual(counts, { starts: 2, stops: 1 });
});
