import assert from "node:assert/strict";
import { test } from "node:test";
import { Account } from "../../../../src/base/scheduler/account.ts";
import type { Loads } from "../../../../src/base/scheduler/scheduler.ts";
import { BrokerMetrics } from "../../../../src/server/observe/broker-metrics.ts";
import { LoadMeter } from "../../../../src/server/statistics/load/load-meter.ts";
import { LoadSeries } from "../../../../src/server/statistics/load/load-series.ts";
import { FakeClock, settle } from "../../../support/fake-clock.ts";
import { immediateLane } from "../../../support/immediate-lane.ts";

/** Accounts that a test fills itself. */
function setUp() {
  const clock = new FakeClock();
  const [users, clients] = [new Map<string, Account>(), new Account()];
  const connections = new Set<{ user: string; connection: string; account: Account }>();
  let readings = 0;
  const loads = (): Loads => {
    readings += 1;
    return { users, connections, clients, background: [], replication: new Account() };
  };
  const connect = (user: string, connection: string): Account => {
    users.set(user, users.get(user) ?? new Account(clients));
    const account = new Account(users.get(user));
    connections.add({ user, connection, account });
    return account;
  };
  const options = { scheduler: { loads }, clock, lane: immediateLane };
  const client = { nodeId: 1, protocol: "amqp", address: "10.0.0.7:5000", clientId: "shop" };
  const meter = new LoadMeter({ ...options, clientOf: () => client });
  const metrics = new BrokerMetrics({ clock });
  new LoadSeries(options).exportTo(metrics);
  /** Returns the names of the exported users and connections. A scrape shows the choice of the one before. */
  const scrape = async (): Promise<string[]> => {
    clock.advance(10_000);
    await metrics.collect();
    await settle();
    const family = (await metrics.collect()).find(({ name }) => name === "quire_load_busy_seconds_total");
    return family?.labelValues.filter((_, at, all) => ["user", "connection"].includes(all[at - 1] ?? "")) ?? [];
  };
  /** Requests a first report, and does `work` in the second that it measures. */
  const firstReport = async (work: () => void) => {
    const report = meter.report();
    await settle();
    work();
    clock.advance(1_000);
    return await report;
  };
  return { clock, connect, connections, client, meter, firstReport, scrape, readings: () => readings };
}

test("a report has the rates of the last seconds, and names the client of a connection that can be closed", async () => {
  const { connect, client, firstReport } = setUp();
  const [own, forwarded] = [connect("ada", "1-aaaaaa-1"), connect("ada", "forwarded from 10.0.0.2:9801")];
  connect("once busy", "1-aaaaaa-2").addBusy(1_000_000);
  const report = await firstReport(() => {
    own.addBusy(250);
    own.addWork(2_000);
    own.addWait(500);
    forwarded.addBusy(250);
  });
  const rates = { operations: 2_000, waiting: 0.5 };
  assert.deepEqual(report, [
    { kind: "user", name: "ada", busy: 0.5, ...rates },
    { kind: "connection", name: "1-aaaaaa-1", busy: 0.25, ...rates, client: { ...client, user: "ada" } },
  ]);
});

test("of a thousand users, a report has the twenty busiest, and cheap steps with many operations count", async () => {
  const { connect, firstReport } = setUp();
  const report = await firstReport(() => {
    connect("fan-out", "1-aaaaaa-5000").addWork(10_000);
    for (let n = 1; n <= 1_000; n++) connect(`user ${n}`, `1-aaaaaa-${n}`).addBusy(n / 10);
  });
  assert.equal(report.length, 40);
  assert.deepEqual(
    report.slice(0, 20).map(({ name }) => name),
    ["fan-out", ...Array.from({ length: 19 }, (_, at) => `user ${1_000 - at}`)],
  );
});

test("requests share a report, a source leaves it within ten seconds, and an unused meter does nothing", async () => {
  const { clock, connect, meter, firstReport, readings } = setUp();
  const first = await firstReport(() => connect("ada", "1-aaaaaa-1").addBusy(100));
  assert.equal(await meter.report(), first);
  const sizes: number[] = [];
  for (let seconds = 2; seconds <= 11; seconds++) {
    clock.advance(1_000);
    sizes.push((await meter.report()).length);
  }
  assert.deepEqual(sizes, [2, 2, 2, 2, 2, 2, 2, 2, 2, 0]);

  const before = readings();
  connect("long ago", "1-aaaaaa-2").addBusy(100);
  clock.advance(60_000);
  assert.equal(readings(), before);
  assert.deepEqual(await firstReport(() => {}), []);
});

test("quiet users get time series only while there is room, and busy ones replace them", async () => {
  const { connect, scrape } = setUp();
  const connectTen = (name: string, busyMs: number): string[] =>
    Array.from({ length: 10 }, (_, at) => {
      connect(`${name} ${at}`, "this broker").addBusy(busyMs - at);
      return `${name} ${at}`;
    });
  const first = connectTen("first", 20);
  connectTen("quieter", 10);
  assert.deepEqual(await scrape(), first);
  connectTen("later", 50);
  assert.deepEqual(await scrape(), first);
  const busy = connectTen("busy", 500);
  assert.deepEqual(await scrape(), busy);
});

test("only a busy connection has time series, once for all its users, until it closes", async () => {
  const { connect, connections, scrape } = setUp();
  connect("ada", "1-aaaaaa-1").addBusy(1);
  for (const user of ["", "ada"]) connect(user, "1-aaaaaa-2").addBusy(user === "" ? 900 : 500);
  assert.deepEqual(await scrape(), ["(no login)", "ada", "1-aaaaaa-2"]);
  connections.clear();
  assert.deepEqual((await scrape()).sort(), ["(no login)", "ada"]);
});
