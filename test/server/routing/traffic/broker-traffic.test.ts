import assert from "node:assert/strict";
import { test } from "node:test";
import { kafkaGroupSubscription } from "../../../../src/base/connections/subscription-log.ts";
import { BrokerTraffic, type TrafficQuery } from "../../../../src/server/routing/traffic/broker-traffic.ts";
import { MergedSide } from "../../../../src/server/routing/traffic/cluster-traffic.ts";
import { PartyLog } from "../../../../src/server/routing/traffic/party-log.ts";
import { groupSubject, TrafficBook } from "../../../../src/server/routing/traffic/traffic-book.ts";
import { FakeClock } from "../../../support/fake-clock.ts";
import { immediateLane } from "../../../support/immediate-lane.ts";

const peers = { defineForBrokers: () => () => assert.fail("no broker is asked") };
const client = (name: string, host = "10.0.0.7") => ({ kind: "client", protocol: "kafka", name, host }) as const;

function createBrokers() {
  const clock = new FakeClock();
  const create = () => new BrokerTraffic({ clock, peers, lane: () => immediateLane });
  const brokers = [create(), create()] as const;
  const merge = async (side: "writers" | "readers", query: Partial<TrafficQuery> = {}) => {
    const whole = { topic: "t", ends: [100, 100], groups: [], members: [], wanted: [], ...query };
    const reports = await Promise.all(brokers.map(async (broker) => (await broker.report(whole))[side]));
    return new MergedSide({ reports, known: [], visible: (party) => party });
  };
  const look = async (side: "writers" | "readers", query: Partial<TrafficQuery> = {}, count = 6) => {
    const keys = (await merge(side, query)).largest(count);
    return (await merge(side, { ...query, wanted: keys })).parties(keys, side);
  };
  const pass = (seconds: number, eachSecond = (): void => {}): void => {
    for (let second = 0; second < seconds; second++) {
      eachSecond();
      clock.advance(1_000);
      for (const { book } of brokers) book.advance();
    }
  };
  return { brokers, look, pass };
}

test("a program that connects for each record is one writer, whose rate ends before it disappears", async () => {
  const { brokers, look, pass } = createBrokers();
  const rates = async () => (await look("writers")).map(({ name, recordsPerSecond }) => [name, recordsPerSecond]);
  pass(22, () => {
    for (const [at, broker] of brokers.entries()) broker.logOf(client("cron", `10.0.0.${at}`)).wrote("t", 3);
  });
  assert.deepEqual(await rates(), [["cron", 6]]);
  pass(10);
  assert.deepEqual(await rates(), [["cron", 0]]);
  pass(65);
  assert.deepEqual(await rates(), []);
});

test("of thousands of writers, the largest have their whole rates, and the rest is summed", async () => {
  const { brokers, look } = createBrokers();
  for (let n = 0; n < 3_000; n++) brokers[0].logOf(client(`device-${n}`)).wrote("t", 2);
  brokers[0].logOf(client("gateway")).wrote("t", 1);
  brokers[1].logOf(client("gateway")).wrote("t", 500);
  assert.deepEqual(
    (await look("writers", {}, 2)).map(({ kind, name, recordsPerSecond, count }) => [
      kind,
      name,
      recordsPerSecond,
      count,
    ]),
    [
      ["client", "gateway", 501, 1],
      ["client", "device-0", 2, 1],
      ["others", "", 5_998, 2_999],
    ],
  );
});

test("a rest of one party is named instead of summed", async () => {
  const { brokers, look } = createBrokers();
  for (const [at, name] of ["a", "b", "c"].entries()) brokers[0].logOf(client(name)).wrote("t", 9 - at);
  brokers[1].logOf({ ...client("lone"), protocol: "amqp" }).wrote("t", 1);
  assert.deepEqual(
    (await look("writers", {}, 1)).map(({ name, count }) => name || count),
    ["a", "lone", 2],
  );
});

test("a stuck reader is named among busier ones, and its lag grows with the topic", async () => {
  const { brokers, look } = createBrokers();
  for (let n = 0; n < 200; n++) brokers[0].logOf(client(`busy-${n}`)).fetched("t", 0, 100, 50);
  const stuck = brokers[0].logOf(client("stuck")).openReader("t");
  stuck.sent(1, 40, 0);
  const lagAt = async (end: number | null) =>
    (await look("readers", { ends: [100, end] }, 2)).find(({ name }) => name === "stuck")?.lagRecords;
  assert.deepEqual([await lagAt(100), await lagAt(140)], [60, 100]);
  stuck.close();
  assert.equal(await lagAt(140), undefined);
});

test("the position at a former leader is no lag, and an unknown end is no zero", async () => {
  const { brokers, look } = createBrokers();
  brokers[0].logOf(client("app")).fetched("t", 0, 10, 10);
  brokers[1].logOf(client("app")).fetched("t", 0, 97, 87);
  assert.equal((await look("readers"))[0]?.lagRecords, 3);
  assert.deepEqual(
    (await look("readers", { ends: [null] })).map(({ lagRecords }) => lagRecords),
    [undefined],
  );
});

test("a member whose heartbeats go to another broker is not listed, unlike its namesake on another host", async () => {
  const { brokers, look } = createBrokers();
  const groups = [groupSubject("billing", true)];
  brokers[0].logOf(client("rdkafka")).touch(kafkaGroupSubscription("billing"));
  brokers[1].logOf(client("rdkafka")).fetched("t", 0, 100, 70);
  brokers[1].logOf(client("rdkafka", "10.0.0.8")).fetched("t", 0, 100, 5);
  const readers = await look("readers", { groups, members: await brokers[0].members({ groups }) });
  assert.deepEqual(
    readers.map(({ recordsPerSecond }) => recordsPerSecond),
    [5],
  );
});

test("a full book sums further clients, and has room again when its tallies are old", async () => {
  const clock = new FakeClock();
  const book = new TrafficBook({ clock, lane: () => immediateLane, talliesMax: 2 });
  const write = (name: string): void => new PartyLog(book, client(name)).wrote("t", 1);
  const listed = () =>
    Array.from(book.of("writer", "t"), ({ party, current }) => `${party.name || party.kind} ${current}`);
  for (const name of "abcde") write(name);
  assert.deepEqual(listed(), ["a 1", "b 1", "others 3"]);
  clock.advance(80_000);
  book.advance();
  await Promise.resolve();
  write("f");
  assert.deepEqual(listed(), ["f 1"]);
});
