import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { type Explanation, explainDurability } from "../../../src/base/topics/explain-durability.ts";
import { type QuorumSettings, quorumProblem } from "../../../src/base/topics/quorum-settings.ts";
import { tolerance } from "../../../src/base/topics/tolerance.ts";
import { currentTolerance } from "../../../src/cli/explain/current-tolerance.ts";
import { currentToleranceText } from "../../../src/cli/explain/explanation-text.ts";
import type { ReplicaCondition } from "../../../src/client/index.ts";

/** All settings up to N=7, valid or not. */
const everySetting: QuorumSettings[] = [];
for (let n = 1; n <= 7; n += 1)
  for (let w = 1; w <= n; w += 1) for (let r = 1; r <= n; r += 1) everySetting.push({ n, w, r });
const validSettings = everySetting.filter((quorum) => quorumProblem(quorum) === undefined);

/** A set of brokers is a number with one bit for each. */
const SETS = Array.from({ length: 1 << 7 }, (_, set) => set);
const MEMBERS = SETS.map((set) => [0, 1, 2, 3, 4, 5, 6].filter((broker) => (set >> broker) & 1));
const subsets = (n: number): number[] => SETS.slice(0, 1 << n);
const members = (set: number): number[] => MEMBERS[set] ?? assert.fail();
const without = (set: number, removed: number): number => set & ~removed;
/** Whether `set` contains a set of at least `size` brokers. Tries all sets. */
const holdsQuorum = (set: number, size: number, n: number): boolean =>
  subsets(n).some((quorum) => members(quorum).length >= size && without(quorum, set) === 0);

/**
 * Applies the rules of docs/reference/safety.md to sets of brokers and disks instead of counts. Broker 0 is the leader.
 */
function judge(
  { n, w, r }: QuorumSettings,
  failed: number,
): { leaderWrites: boolean; electsAndWrites: boolean; recordGone: boolean; electsWithoutRecord: boolean } {
  const up = without((1 << n) - 1, failed);
  const hasPreVote = holdsQuorum(up, Math.max(w, r), n);
  const onFailedDisksOnly = subsets(n).some(
    (acknowledgedOn) => members(acknowledgedOn).length === w && without(acknowledgedOn, failed) === 0,
  );
  const electorate = subsets(n).some((voters) => members(voters).length >= r && without(voters, up) === 0);
  return {
    leaderWrites:
      (up & 1) === 1 &&
      subsets(n).some((ackers) => (ackers & 1) === 1 && members(ackers).length >= w && without(ackers, up) === 0),
    electsAndWrites: hasPreVote && holdsQuorum(up, r, n) && holdsQuorum(up, w, n),
    recordGone: onFailedDisksOnly,
    electsWithoutRecord: onFailedDisksOnly && electorate,
  };
}

for (const quorum of validSettings) {
  const name = `N=${quorum.n} W=${quorum.w} R=${quorum.r}`;
  test(`${name}: the explanation is true for every set of failures`, () => {
    const {
      brokersDown,
      disksLost,
      tolerance: survives,
    } = explainDurability({ quorum, flush: "batch", flushIntervalMs: 1000 });
    for (const failed of subsets(quorum.n)) {
      const count = members(failed).length;
      const expected = judge(quorum, failed);
      const leaderFailed = (failed & 1) === 1;
      const writes = leaderFailed ? brokersDown[count]?.leaderDown : brokersDown[count]?.leaderUp;
      assert.equal(
        writes !== "stop",
        leaderFailed ? expected.electsAndWrites : expected.leaderWrites,
        `down: ${members(failed).join()}`,
      );
      assert.equal(count <= survives.downForElections, expected.electsAndWrites);
      if (count === 0) continue;
      assert.equal(
        disksLost[count - 1]?.records === "can be lost",
        expected.recordGone,
        `disks lost: ${members(failed).join()}`,
      );
      assert.equal(disksLost[count - 1]?.elections, expected.electsAndWrites);
      assert.equal(expected.electsWithoutRecord, false, "a leader without an acknowledged record could be elected");
    }
  });
}

test("with flush=batch, records survive the power loss of all machines; with flush=interval, that of W−1 at once", () => {
  for (const quorum of validSettings) {
    assert.equal(tolerance(quorum, "batch").powerLost, quorum.n);
    for (const failed of subsets(quorum.n)) {
      assert.equal(members(failed).length > tolerance(quorum, "interval").powerLost, judge(quorum, failed).recordGone);
    }
  }
});

test("invalid quorums are refused, and the error names safe ones", () => {
  for (const quorum of everySetting.filter((setting) => !validSettings.includes(setting))) {
    assert.throws(
      () => explainDurability({ quorum, flush: "batch", flushIntervalMs: 1000 }),
      (thrown) =>
        thrown instanceof QuireError && thrown.reason === "INVALID_QUORUM" && thrown.message.includes("a safe choice"),
    );
  }
});

const textOf = (explanation: Explanation, about: string): string =>
  explanation.sentences.find((sentence) => sentence.about === about)?.text ?? "";
const batch = (n: number, w: number, r: number): Explanation =>
  explainDurability({ quorum: { n, w, r }, flush: "batch", flushIntervalMs: 1000 });
const interval = (n: number, w: number, r: number): Explanation =>
  explainDurability({ quorum: { n, w, r }, flush: "interval", flushIntervalMs: 1000 });

test("the sentences agree with the numbers in them", () => {
  assert.equal(textOf(batch(3, 2, 2), "Writes stop"), "when 2 or more of the 3 brokers are down.");
  assert.equal(textOf(batch(3, 3, 2), "Writes stop"), "when any of the 3 brokers is down.");
  assert.equal(textOf(batch(3, 1, 3), "Writes stop"), "when all 3 brokers are down.");
  assert.equal(textOf(batch(1, 1, 1), "Writes stop"), "when the only broker is down.");
  assert.match(
    textOf(batch(5, 2, 4), "Elections stop"),
    /when 2 or more of the 5 brokers are down, because R=4\. A leader that is up continues/,
  );
  assert.match(
    textOf(batch(5, 4, 3), "Elections stop"),
    /when 2 or more of the 5 brokers are down, because a new leader needs W=4 replicas/,
  );
  assert.match(textOf(batch(3, 2, 2), "Data can be lost"), /^only when 2 or more of the 3 disks are permanently lost/);
  assert.match(
    textOf(interval(3, 2, 2), "Data can be lost"),
    /last 1 s of records can also be lost when 2 or more of the 3 machines lose power at the same time/,
  );
  assert.match(textOf(interval(1, 1, 1), "Data can be lost"), /when the only machine loses power \(flush/);
  assert.match(textOf(interval(3, 1, 3), "Data can be lost"), /when any of the 3 machines loses power \(flush/);
  assert.match(
    textOf(interval(3, 2, 2), "Acknowledged"),
    /2 of 3 replicas have written the record\. It is synced to disk at most 1 s later/,
  );
});

test("in the present state of a partition, an incomplete replica counts like one that is down", () => {
  const survives = tolerance({ n: 3, w: 2, r: 2 }, "batch");
  const at = (partition: number, leader: number, ...conditions: ReplicaCondition[]) => ({
    partition,
    leader,
    replicas: conditions.map((condition, index) => ({ nodeId: index + 1, condition })),
  });
  const partitions = [
    at(0, 1, "complete", "complete", "complete"),
    at(1, 2, "complete", "complete", "down"),
    at(2, 1, "complete", "complete", "joining"),
    at(3, 1, "complete", "behind", "down"),
    at(4, 0, "leaderless", "leaderless", "leaderless"),
    at(5, 1, "unknown", "unknown", "unknown"),
  ];
  const states = currentTolerance(partitions, survives);
  assert.deepEqual(
    states.map(({ state, mayStillFail }) => [state, mayStillFail]),
    [
      ["whole", 1],
      ["degraded", 0],
      ["degraded", 0],
      ["stopped", 0],
      ["stopped", 0],
      ["unknown", 0],
    ],
  );
  assert.match(
    currentToleranceText(states),
    /^Now partition 2: broker 3 incomplete\. One more failed broker stops writes or elections\.$/m,
  );
  assert.match(
    currentToleranceText(states),
    /^Now partition 3: broker 3 down; broker 2 incomplete\. Writes are not possible\.$/m,
  );
});
