import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { Backlog, KeySample, PartitionBacklog } from "../../../../src/core/broker/group-offsets/backlog.ts";
import type { GroupFacts } from "../../../../src/server/statistics/group-facts.ts";
import { Backlogs } from "../../../../src/server/statistics/problems/backlogs.ts";
import { isNearFence, type LaggingGroup, lagRemedy } from "../../../../src/server/statistics/problems/lag-remedy.ts";
import { FakeClock } from "../../../support/fake-clock.ts";

/** 200 records arrive per second. */
const LAGGING = { topic: "orders", offset: 0, lagRecords: 12_000, lagMs: 60_000, recordsPerSecond: 100, waits: false };
const CURRENT = { lagRecords: 0, lagMs: 0 };
const WAITS = { waits: true };
const withTopKey = (records: number): KeySample => ({ records: 1_000, keyless: 0, topKey: { records, offset: 77 } });
const KEYLESS: KeySample = { records: 1_000, keyless: 1_000, topKey: undefined };

function backlogOf(changes: readonly Partial<PartitionBacklog>[], sample: KeySample | undefined): Backlog {
  const partitions = changes.map((change, partition) => ({ ...LAGGING, partition, ...change }));
  return { partitions, worst: partitions[0] as PartitionBacklog, sample };
}

interface Case extends Partial<Pick<LaggingGroup, "members" | "clients">> {
  readonly partitions?: readonly Partial<PartitionBacklog>[];
  readonly sample?: KeySample;
}

const cases: Record<string, readonly [Case, RegExp]> = {
  "fewer consumers than lagging partitions need more consumers": [
    { members: 1, clients: "kafka" },
    /^Start more consumers, up to 2: the group has 1, and lags in 2 of 2 partitions$/,
  ],
  "Quire's consumers that mostly wait need more partitions instead": [
    { members: 1 },
    /^Start more consumers.*If they mostly wait, for example for a database, add partitions with `quire topic update/,
  ],
  "a consumer for each partition needs a multiple of the partitions that also catches up": [
    {},
    /^Add partitions with `quire topic update orders --partitions 6 --keep-order`: .* gets 200 .* processes 100$/,
  ],
  "an unknown rate doubles the partitions": [{ partitions: [{ recordsPerSecond: 0 }, {}] }, /--partitions 4 /],
  "very many partitions are replaced by a queue group": [
    { partitions: [{ recordsPerSecond: 0.5 }, {}] },
    /^Use a queue group with order by key.*processes 0.5, so the group would need 1,000 partitions$/,
  ],
  "records without keys need a queue group": [{ sample: KEYLESS }, /^Use a queue group.*100 % of 1,000 sampled/],
  "Kafka's name for it is a share group": [{ sample: KEYLESS, clients: "kafka" }, /^Use a share group/],
  "a key with most of the backlog is the cause, also with few consumers": [
    { members: 1, partitions: [{}, CURRENT], sample: withTopKey(800) },
    /^One key has 80 % .*`quire consume orders --partition 0 --from 77 --count 1 --json`$/,
  ],
  "a smaller key is the cause if it alone is too much for a consumer": [
    { partitions: [{ recordsPerSecond: 50 }, {}], sample: withTopKey(300) },
    /^One key has 30 %/,
  ],
  "a key that a consumer can keep up with is not the cause": [{ sample: withTopKey(300) }, /^Add partitions/],
  "a few records say nothing about keys": [
    { sample: { records: 3, keyless: 0, topKey: { records: 3, offset: 0 } } },
    /^Add partitions/,
  ],
  "children that wait are no reason for more partitions or consumers": [
    { partitions: [{}, {}, WAITS, WAITS] },
    /^2 new partitions of topic orders wait until the group has processed [^`]*$/,
  ],
};

for (const [name, [given, remedy]] of Object.entries(cases)) {
  test(name, () => {
    const { members = 2, clients = "quire", partitions = [{}, {}], sample = withTopKey(5) } = given;
    const backlog = backlogOf(partitions, sample);
    assert.match(lagRemedy({ members, clients, topicPartitions: partitions.length, backlog }), remedy);
  });
}

test("rates count as from the wait until a minute after the group has passed the fence", () => {
  const isNear = (parent: Partial<PartitionBacklog>, fence: number | null = 1_000) =>
    isNearFence(backlogOf([parent, {}], undefined), { growths: [{ from: 1, to: 2, fences: [fence] }] });
  assert.deepEqual(
    [999, 6_999, 7_000].map((offset) => isNear({ offset })),
    [true, true, false],
  );
  assert.equal(isNear({ offset: 7_000 }, null), true);
  assert.equal(isNear({ offset: 999, ...CURRENT, recordsPerSecond: 0 }), false);
});

test("a group is examined once in 30 seconds while it is asked for, and then forgotten", async () => {
  const clock = new FakeClock();
  const group = { name: "billing" } as GroupFacts;
  let examined = 0;
  const backlogs = new Backlogs(async () => {
    examined += 1;
    return backlogOf([{}], undefined);
  }, clock);
  for (let second = 0; second < 60; second++) {
    backlogs.prune();
    assert.equal(backlogs.of(group) === undefined, second === 0);
    await setImmediate();
    clock.advance(1_000);
  }
  clock.advance(60_000);
  backlogs.prune();
  assert.equal(examined, 2);
  assert.equal(backlogs.of(group), undefined);
});
