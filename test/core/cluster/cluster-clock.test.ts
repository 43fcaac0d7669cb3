import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId } from "../../../src/base/ids.ts";
import { silentLogger } from "../../../src/base/ports.ts";
import { ClusterClock } from "../../../src/core/cluster/cluster-clock.ts";
import { STEADY_MS } from "../../../src/core/cluster/cluster-time.ts";
import { FakeClock } from "../../support/fake-clock.ts";

const DAY_MS = 86_400_000;
const WEEK_MS = 7 * DAY_MS;

/**
 * A broker with its clocks, its saved time and its log lines. The clocks of the other machines are right, unless they
 * are `ahead`.
 */
class Broker {
  readonly clock = new FakeClock();
  readonly reports: string[] = [];
  savedMs: number | undefined;
  time!: ClusterClock;
  readonly #others: number[];
  /** Connected peers that announce their clocks. */
  telling: number[];
  /** Connected peers with a release that does not announce clocks. */
  mute: number[] = [];
  /** Peers whose clocks are a week ahead. */
  ahead: number[] = [];

  constructor(others: readonly number[] = []) {
    this.#others = [...others];
    this.telling = [...others];
  }

  async start(): Promise<this> {
    const report = (_fields: object, message: string): void => void this.reports.push(message);
    const saved = {
      load: async () => this.savedMs,
      save: async (ms: number) => {
        this.savedMs = ms;
      },
    };
    this.time = await ClusterClock.open({
      clock: this.clock,
      logger: { ...silentLogger, info: report, warn: report },
      saved,
    });
    const tell = (): void => {
      for (const peer of this.telling)
        this.time.onPeerClock(nodeId(peer), this.clock.monotonicMs() + (this.ahead.includes(peer) ? WEEK_MS : 0));
    };
    this.time.locate(
      { nodeId: nodeId(1) },
      this.#others.map((id) => ({ nodeId: nodeId(id) })),
    );
    this.time.start({
      peers: this.#others.map(nodeId),
      isUp: (peer) => [...this.telling, ...this.mute].includes(peer),
      announceClock: tell,
    });
    tell();
    return this;
  }

  /** The difference between cluster time and the true time, which is the fake clock's monotonic time. */
  get offMs(): { earliest: number; latest: number } {
    const { earliestMs, latestMs } = this.time.now();
    return { earliest: earliestMs - this.clock.monotonicMs(), latest: latestMs - this.clock.monotonicMs() };
  }
}

test("if the clock of one of three brokers jumps by a week, cluster time stays and one warning is logged", async () => {
  const broker = await new Broker([2, 3]).start();
  broker.clock.adjustWallClock(WEEK_MS);
  broker.clock.advance(60_000);
  assert.deepEqual(broker.offMs, { earliest: 0, latest: 0 });
  assert.equal(broker.reports.length, 1);
  assert.match(broker.reports.join(), /^the system clock differs from the clocks of the other brokers/);
  broker.telling = [2];
  broker.clock.advance(DAY_MS);
  assert.deepEqual(broker.offMs, { earliest: 0, latest: 0 }, "the wrong clock does not count while one broker is gone");
  broker.telling = [];
  broker.clock.advance(60_000);
  assert.deepEqual(broker.offMs, { earliest: 0, latest: WEEK_MS }, "alone, the broker may have been suspended");
});

const onMachine = (machine: string, ...ids: number[]) => ids.map((id) => ({ nodeId: nodeId(id), machine }));

test("the brokers of the only machine do not confirm a jump of their clock to each other", async () => {
  const broker = await new Broker([2, 3]).start();
  broker.time.locate({ nodeId: nodeId(1) }, onMachine("broker-1", 2, 3));
  broker.clock.adjustWallClock(WEEK_MS);
  broker.ahead = [2, 3];
  broker.clock.advance(60_000);
  assert.deepEqual(broker.offMs, { earliest: 0, latest: WEEK_MS });
});

test("brokers that the metadata does not name yet confirm no jump, because they may share the machine", async () => {
  const broker = await new Broker([2, 3, 4]).start();
  broker.time.locate({ nodeId: nodeId(1) }, onMachine("broker-1", 2));
  broker.clock.adjustWallClock(WEEK_MS);
  broker.ahead = [2, 3, 4];
  broker.clock.advance(60_000);
  broker.time.locate({ nodeId: nodeId(1) }, onMachine("broker-1", 2, 3, 4));
  broker.clock.advance(60_000);
  assert.deepEqual(broker.offMs, { earliest: 0, latest: WEEK_MS });
});

test("a machine with most of the brokers does not outvote the clocks of two other machines", async () => {
  const broker = await new Broker([2, 3, 4, 5]).start();
  broker.time.locate({ nodeId: nodeId(1) }, [{ nodeId: nodeId(2) }, ...onMachine("large", 3, 4, 5)]);
  broker.ahead = [3, 4, 5];
  broker.clock.advance(60_000);
  assert.deepEqual(broker.offMs, { earliest: 0, latest: 0 });
});

test("if a single broker's clock jumps by a week, new events are dated late and old ones do not age", async () => {
  const broker = await new Broker().start();
  broker.clock.adjustWallClock(WEEK_MS);
  broker.clock.advance(10_000);
  assert.deepEqual(broker.offMs, { earliest: 0, latest: WEEK_MS });
  assert.match(broker.reports.join(), /^the system clock has jumped/);
  broker.clock.adjustWallClock(-WEEK_MS);
  broker.clock.advance(10_000);
  assert.deepEqual(broker.offMs, { earliest: 0, latest: 0 });
  assert.equal(broker.reports.length, 2);
});

test("a single broker that was off for a week continues from its saved time, and trusts its clock after a day", async () => {
  const broker = await new Broker().start();
  await broker.time.close();
  broker.clock.advance(WEEK_MS);
  await broker.start();
  assert.deepEqual(broker.offMs, { earliest: -WEEK_MS, latest: 0 });
  broker.clock.advance(STEADY_MS + 20_000);
  assert.deepEqual(broker.offMs, { earliest: 0, latest: 0 });
});

test("clock readings that arrive late, after a pause of the process, do not set the time back", async () => {
  const broker = await new Broker([2, 3]).start();
  const sentMs = broker.clock.monotonicMs();
  broker.telling = [];
  broker.clock.advance(9_000);
  broker.clock.stall(DAY_MS);
  for (const peer of [2, 3]) broker.time.onPeerClock(nodeId(peer), sentMs);
  assert.deepEqual(broker.offMs, { earliest: 0, latest: 0 });
});

test("a broker of three has no earliest time until it knows the other clocks", async () => {
  const broker = new Broker([2, 3]);
  broker.telling = [2];
  broker.clock.adjustWallClock(WEEK_MS);
  await broker.start();
  broker.clock.advance(5_000);
  assert.equal(broker.time.now().earliestMs, 0);
  broker.telling = [2, 3];
  broker.clock.advance(10_000);
  assert.deepEqual(broker.offMs, { earliest: 0, latest: 0 });
});

test("a broker that does not know the time dates records by the latest clock, so that none expires early", async () => {
  const broker = new Broker([2, 3]);
  broker.telling = [2];
  broker.clock.adjustWallClock(-WEEK_MS);
  await broker.start();
  assert.deepEqual([broker.time.now().earliestMs, broker.offMs.latest], [0, 0]);
  broker.clock.adjustWallClock(2 * WEEK_MS);
  assert.equal(broker.offMs.latest, WEEK_MS);
});

test("a clock that decides alone is uncertain until a majority or a day confirms it", async () => {
  const broker = new Broker([2, 3]);
  [broker.telling, broker.mute] = [[], [2, 3]];
  broker.clock.adjustWallClock(-WEEK_MS);
  await broker.start();
  broker.clock.advance(20_000);
  assert.deepEqual([broker.offMs.latest, broker.time.now().isCertain], [-WEEK_MS, false]);
  [broker.telling, broker.mute] = [[2, 3], []];
  broker.clock.advance(10_000);
  assert.deepEqual([broker.offMs.latest, broker.time.now().isCertain], [0, true]);
  const single = await new Broker().start();
  assert.equal(single.time.now().isCertain, false);
  single.clock.advance(STEADY_MS);
  assert.equal(single.time.now().isCertain, true);
});

test("after a restart, a broker does not date records by its last run while no majority has confirmed the time", async () => {
  const broker = await new Broker([2, 3]).start();
  await broker.time.close();
  broker.clock.advance(DAY_MS);
  broker.clock.adjustWallClock(-WEEK_MS);
  broker.telling = [];
  await broker.start();
  assert.equal(broker.time.now().earliestMs, 0);
  broker.telling = [2, 3];
  broker.clock.advance(10_000);
  assert.deepEqual(broker.offMs, { earliest: 0, latest: 0 });
});
