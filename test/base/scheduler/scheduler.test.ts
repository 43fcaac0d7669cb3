import assert from "node:assert/strict";
import { test } from "node:test";
import { type Lane, Scheduler } from "../../../src/base/scheduler/scheduler.ts";
import { FakeClock } from "../../support/fake-clock.ts";

/** A clock whose event loop turns only when the test says so. */
class LoopClock extends FakeClock {
  readonly #soon: (() => void)[] = [];

  override soon(run: () => void): void {
    this.#soon.push(run);
  }

  async turn(count = 1): Promise<void> {
    for (let left = count; left > 0; left--) {
      for (const run of this.#soon.splice(0)) run();
      await new Promise(setImmediate);
    }
  }
}

function scene() {
  const clock = new LoopClock();
  const ran: string[] = [];
  const ends: (() => void)[] = [];
  const work = (name: string) => (): void => {
    ran.push(name);
    clock.advance(1);
  };
  return {
    clock,
    scheduler: new Scheduler(clock),
    ran,
    work,
    count: (name: string) => ran.filter((each) => each === name).length,
    /** Queues 1,000 steps of 1 ms. */
    flood: (lane: Lane, name: string): void => {
      for (let left = 1_000; left > 0; left--) lane.run(work(name));
    },
    admit: (lane: Lane, name: string, count: number): void => {
      const start = (): Promise<void> => {
        ran.push(name);
        return new Promise((end) => ends.push(end));
      };
      for (let left = count; left > 0; left--) void lane.admit(1, start);
    },
    endAll: async (): Promise<void> => {
      for (const end of ends.splice(0)) end();
      await clock.turn(2);
    },
  };
}

test("a lone request on an idle broker runs within the call", () => {
  const { scheduler, ran, work, admit } = scene();
  const lane = scheduler.client("ann", "1");
  lane.run(work("step"));
  admit(lane, "admitted", 1);
  void lane.each([1], work("visit"));
  assert.deepEqual(ran, ["step", "admitted", "visit"]);
  assert.equal(lane.isBehind, false);
});

test("each turn of the event loop runs one slice, and a bystander's step is in the next one", async () => {
  const { clock, scheduler, ran, work, flood } = scene();
  flood(scheduler.client("ann", "1"), "heavy");
  assert.equal(ran.length, 3);
  await clock.turn();
  assert.equal(ran.length, 6);
  flood(scheduler.client("ann", "2"), "second");
  ran.length = 0;
  scheduler.client("ann", "3").run(work("bystander"));
  await clock.turn();
  assert.deepEqual(ran.sort(), ["bystander", "heavy", "heavy"]);
});

test("a stream gets a whole slice beside waiting work, although it has only one step at a time", async () => {
  const { clock, scheduler, count, work, flood } = scene();
  flood(scheduler.background("retention"), "background");
  const lane = scheduler.client("ann", "1");
  const stream = async (): Promise<void> => {
    for (let left = 1_000; left > 0; left--) {
      const turn = lane.pace();
      if (turn !== undefined) await turn;
      work("stream")();
    }
  };
  void stream();
  await clock.turn(20);
  assert.ok(count("stream") >= 50 && count("stream") <= 100, `${count("stream")} steps`);
  assert.ok(count("background") > 5);
  assert.ok(Number(new Map(scheduler.loads().users).get("ann")?.busyMs) > 0.9 * count("stream"));
});

test("more connections buy a user no more time", async () => {
  const { clock, scheduler, count, flood } = scene();
  for (let at = 0; at < 10; at++) flood(scheduler.client("ann", `${at}`), "ann");
  flood(scheduler.client("bob", "10"), "bob");
  await clock.turn(99);
  assert.ok(Math.abs(count("ann") - count("bob")) <= 4, `${count("ann")} and ${count("bob")}`);
});

test("a thousand new connections get half of their user's time, and of its room in the window", async () => {
  const { clock, scheduler, count, work, flood, admit, endAll } = scene();
  const settled = scheduler.client("ann", "settled");
  clock.advance(5_000);
  const fleet = Array.from({ length: 1_000 }, (_, at) => scheduler.client("ann", `${at}`));
  for (const lane of fleet) admit(lane, "fleet admitted", 1);
  await clock.turn(2);
  const before = count("fleet admitted");
  admit(settled, "settled admitted", 1_000);
  await endAll();
  assert.ok(count("settled admitted") >= 30 && count("fleet admitted") - before >= 30);
  for (const lane of fleet) lane.run(work("fleet"));
  flood(settled, "settled");
  await clock.turn(20);
  assert.ok(count("settled") >= 25 && count("fleet") >= 25, `${count("settled")} and ${count("fleet")} steps`);
});

test("connections that keep arriving pass neither earlier ones nor one that has had a turn", async () => {
  const { scheduler, ran, admit, endAll } = scene();
  const arrive = (name: string, count: number): void => {
    for (let left = count; left > 0; left--) admit(scheduler.client("ann", ""), name, 1);
  };
  const first = scheduler.client("ann", "first");
  admit(first, "once", 1);
  arrive("early", 500);
  admit(first, "again", 1);
  for (let round = 0; round < 30; round++) {
    arrive("late", 200);
    await endAll();
  }
  assert.equal(ran.filter((name) => name === "early").length, 500);
  assert.ok(ran.includes("again"));
});

test("a connection with cheap steps gets as much time as one with expensive steps", async () => {
  const { clock, scheduler } = scene();
  const usedMs = [0.05, ...Array(10).fill(2)].map((stepMs) => {
    const [lane, used] = [scheduler.client("ann", ""), { ms: 0 }];
    const step = (): void => {
      used.ms += stepMs;
      clock.advance(stepMs);
    };
    for (let left = 100 / stepMs; left > 0; left--) lane.run(step);
    return used;
  });
  await clock.turn(100);
  const [cheap = 0, expensive = 0] = usedMs.map(({ ms }) => ms);
  assert.ok(Math.abs(cheap - expensive) <= 4, `${cheap} and ${expensive} ms`);
});

test("replication comes before clients, and background work gains on them with its debt", async () => {
  const { clock, scheduler, ran, count, flood } = scene();
  flood(scheduler.client("ann", "1"), "client");
  flood(scheduler.background("retention"), "background");
  flood(scheduler.replication, "replication");
  await clock.turn(82);
  assert.ok(count("replication") > 3 * count("client"));
  assert.ok(count("background") >= 5 && count("background") < count("client") / 4);
  scheduler.background("retention").owe(1);
  ran.length = 0;
  await clock.turn(100);
  assert.ok(count("background") > 0.8 * count("client"));
});

test("the code after `turn` counts towards the slice and towards its lane", async () => {
  const { clock, scheduler, ran, work } = scene();
  const lane = scheduler.client("ann", "1");
  for (let at = 0; at < 10; at++) void lane.turn().then(work("resumed"));
  await clock.turn(1);
  assert.equal(ran.length, 3);
  await clock.turn(3);
  assert.equal(ran.length, 10);
  assert.equal(new Map(scheduler.loads().users).get("ann")?.busyMs, 10);
});

test("a long loop yields, keeps its order, and rejects with the error of a visit", async () => {
  const { clock, scheduler } = scene();
  const visited: number[] = [];
  const items = Array.from({ length: 100 }, (_, at) => at);
  const rejected = assert.rejects(
    scheduler.client("ann", "1").each(items, (item) => {
      assert.notEqual(item, 90, "the visit failed");
      visited.push(item);
      clock.advance(0.1);
    }),
    /the visit failed/,
  );
  assert.ok(visited.length > 0 && visited.length < 50);
  await clock.turn(3);
  await rejected;
  assert.deepEqual(visited, items.slice(0, 90));
});

test("a loop runs no step of another lane within its caller", async () => {
  const { clock, scheduler, ran, work } = scene();
  // The step waits behind this turn, although both slices have time left.
  const earlier = scheduler.client("ann", "1");
  earlier.run(work("earlier"));
  void earlier.turn();
  scheduler.background("retention").run(work("other"));
  void scheduler.client("bob", "2").each([1], work("visit"));
  assert.equal(ran.includes("other"), false);
  await clock.turn(3);
  assert.deepEqual(ran.sort(), ["earlier", "other", "visit"]);
});

test("background work has short slices until it falls behind", async () => {
  const { clock, scheduler, ran, flood } = scene();
  flood(scheduler.background("retention"), "background");
  ran.length = 0;
  await clock.turn();
  assert.equal(ran.length, 1);
  scheduler.background("retention").owe(1);
  await clock.turn();
  assert.equal(ran.length, 4);
});

test("a full window holds back a heavy client, but not a light one", async () => {
  const { scheduler, count, admit, endAll } = scene();
  const heavy = scheduler.client("ann", "1");
  admit(heavy, "heavy", 100);
  assert.equal(count("heavy"), 64);
  admit(scheduler.client("ann", "2"), "light", 1);
  assert.equal(count("light"), 1);
  let isCaughtUp = false;
  heavy.whenCaughtUp(() => {
    isCaughtUp = true;
  });
  assert.deepEqual([heavy.isBehind, isCaughtUp], [true, false]);
  await endAll();
  assert.deepEqual([count("heavy"), heavy.isBehind, isCaughtUp], [100, false, true]);
});

test("users share the window equally, whatever their number of connections", async () => {
  const { scheduler, ran, count, admit, endAll } = scene();
  for (let at = 0; at < 10; at++) admit(scheduler.client("ann", `${at}`), "ann", 200);
  admit(scheduler.client("bob", "10"), "bob", 2_000);
  await endAll();
  ran.length = 0;
  for (let round = 0; round < 10; round++) await endAll();
  assert.ok(count("bob") > 200 && Math.abs(count("ann") - count("bob")) <= 2);
});

test("work that never ends leaves the window, and work that fails leaves it at once", async () => {
  const { clock, scheduler, count, admit } = scene();
  const lane = scheduler.background("uploads");
  for (let left = 3; left > 0; left--) await assert.rejects(lane.admit(1, () => Promise.reject(new Error("failed"))));
  admit(lane, "stuck", 3);
  assert.equal(count("stuck"), 2);
  clock.advance(500);
  await clock.turn();
  assert.deepEqual([count("stuck"), clock.timers], [3, 0]);
});

test("a user's totals outlast its connections, for the 1,000 users who left last", () => {
  const { scheduler, work } = scene();
  for (let at = 0; at <= 1_000; at++) {
    const lane = scheduler.client(`user ${at}`, `${at}`);
    if (at === 1) lane.run(work("step"));
    lane.close();
  }
  const users = new Map(scheduler.loads().users);
  assert.deepEqual([users.size, users.has("user 0"), users.get("user 1")?.busyMs], [1_000, false, 1]);
  assert.deepEqual([...scheduler.loads().connections], []);
});
