import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { nodeId } from "../../../../src/base/ids.ts";
import { History } from "../../../../src/server/statistics/history/history.ts";
import { HistoryRecorder } from "../../../../src/server/statistics/history/history-recorder.ts";
import { clusterSubject } from "../../../../src/server/statistics/history/subjects.ts";
import type { Snapshot } from "../../../../src/server/statistics/snapshot.ts";
import { FakeClock, settle } from "../../../support/fake-clock.ts";
import { immediateLane } from "../../../support/immediate-lane.ts";
import { snapshotOf } from "./snapshot-of.ts";

/** The brokers of a cluster that have run since the given times. The traffic rises by one with each ten seconds. */
class Cluster {
  readonly clock = new FakeClock(1_700_000_000_000);
  readonly histories = new Map<number, History>();
  /** The brokers that do not answer. */
  readonly silent = new Set<number>();
  /** The brokers that are not connected to the others. */
  readonly cutOff = new Set<number>();
  /** By how much the system clocks of brokers are fast. */
  readonly aheadMs = new Map<number, number>();
  /** The times at which brokers have requested the state of the cluster. */
  readonly askedMs: number[] = [];
  /** The state of the cluster is complete only when this has resolved. */
  measured = Promise.resolve();
  readonly #recorders = new Map<number, HistoryRecorder>();
  readonly #startedMs: number[];
  readonly #firstMs = this.clock.wallMs();

  constructor(t: TestContext, brokers: number) {
    this.#startedMs = Array.from({ length: brokers }, () => 0);
    for (let id = 1; id <= brokers; id++) this.start(id);
    t.after(() => {
      for (const recorder of this.#recorders.values()) recorder.stop();
    });
  }

  start(id: number): void {
    const history = new History();
    const { clock, cutOff } = this;
    this.#startedMs[id - 1] = clock.wallMs();
    this.histories.set(id, history);
    const recorder = new HistoryRecorder({
      lane: immediateLane,
      history,
      view: {
        self: nodeId(id),
        ready: true,
        get controller() {
          return cutOff.has(id) ? undefined : nodeId(3);
        },
      },
      snapshot: async () => {
        const snapshot = this.#snapshot();
        await this.measured;
        return snapshot;
      },
      ask: async (from, query) => {
        if (this.silent.has(from)) throw new Error("no answer");
        return this.histories.get(from)?.page(query) ?? [];
      },
      clock: {
        wallMs: () => clock.wallMs() + (this.aheadMs.get(id) ?? 0),
        monotonicMs: () => clock.monotonicMs(),
        after: (delayMs, run) => clock.after(delayMs, run),
        every: (periodMs, run) => clock.every(periodMs, run),
        soon: (run) => clock.soon(run),
      },
    });
    this.#recorders.set(id, recorder);
  }

  /**
   * Returns the state of the cluster. Its traffic is unknown in the first second of each step, as if a broker reported
   * late.
   */
  #snapshot(): Snapshot {
    const passedMs = this.clock.wallMs() - this.#firstMs;
    this.askedMs.push(passedMs);
    const snapshot = snapshotOf({ topics: { orders: Math.floor(passedMs / 10_000) }, startedMs: this.#startedMs });
    return passedMs % 10_000 < 1_000 ? { ...snapshot, traffic: undefined } : snapshot;
  }

  stop(id: number): void {
    this.#recorders.get(id)?.stop();
  }

  async pass(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second++) {
      this.clock.advance(1_000);
      for (let turn = 0; turn < 5; turn++) await settle();
    }
  }

  /** Returns the traffic of the last steps as a broker knows it. */
  traffic(id: number, steps: number): readonly number[] {
    const durationMs = Math.max(60_000, steps * 10_000);
    const series = this.histories.get(id)?.of(clusterSubject, { durationMs, nowMs: this.clock.wallMs() }).series ?? [];
    return series.find(({ name }) => name === "bytes_in")?.values.slice(-steps) ?? [];
  }
}

test("all brokers have the same history, also after a restart and after missed steps", async (t) => {
  const cluster = new Cluster(t, 3);
  await cluster.pass(95);
  assert.deepEqual(cluster.traffic(1, 9), [1, 2, 3, 4, 5, 6, 7, 8, 9]);

  cluster.stop(1);
  await cluster.pass(30);
  cluster.start(1);
  await cluster.pass(3);
  assert.deepEqual(
    cluster.traffic(1, 12),
    [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12],
    "a started broker does not wait for the next step",
  );
  await cluster.pass(12);
  assert.deepEqual(cluster.traffic(1, 13), [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13]);

  cluster.cutOff.add(2);
  await cluster.pass(30);
  assert.deepEqual(cluster.traffic(2, 4), [13, Number.NaN, Number.NaN, Number.NaN]);
  cluster.cutOff.delete(2);
  await cluster.pass(10);
  assert.deepEqual(cluster.traffic(2, 5), [13, 14, 15, 16, 17]);

  cluster.clock.stall(25_000);
  await cluster.pass(15);
  assert.deepEqual(
    cluster.traffic(2, 5),
    [17, Number.NaN, Number.NaN, Number.NaN, 21],
    "a process that was paused does not record its old view",
  );
});

test("a broker copies the history later if no other one answers", async (t) => {
  const cluster = new Cluster(t, 2);
  await cluster.pass(45);
  cluster.silent.add(2);
  cluster.start(1);
  await cluster.pass(10);
  assert.ok(cluster.traffic(1, 5).some(Number.isNaN));
  cluster.silent.delete(2);
  await cluster.pass(10);
  assert.deepEqual(cluster.traffic(1, 6), cluster.traffic(2, 6));
});

test("a broker whose clock was wrong for a moment has the whole history again", async (t) => {
  const cluster = new Cluster(t, 2);
  await cluster.pass(95);
  cluster.aheadMs.set(1, 2 * 3_600_000);
  await cluster.pass(30);
  cluster.aheadMs.delete(1);
  await cluster.pass(30);
  assert.deepEqual(cluster.traffic(1, 15), cluster.traffic(2, 15));
});

test("brokers record a step one after the other, within half a second", async (t) => {
  const cluster = new Cluster(t, 3);
  await cluster.pass(11);
  assert.deepEqual(cluster.askedMs.slice(-3), [10_100, 10_220, 10_340]);
});

test("a snapshot that takes a minute is recorded once, and not for each step that ends meanwhile", async (t) => {
  const cluster = new Cluster(t, 1);
  await cluster.pass(15);
  const record = t.mock.method(cluster.histories.get(1) ?? assert.fail(), "record");
  let complete = (): void => {};
  cluster.measured = new Promise((resolve) => (complete = resolve));
  await cluster.pass(60);
  complete();
  await cluster.pass(3);
  assert.equal(record.mock.callCount(), 1);
  await cluster.pass(10);
  assert.equal(record.mock.callCount(), 2);
});
