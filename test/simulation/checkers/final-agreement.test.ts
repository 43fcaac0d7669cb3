import assert from "node:assert/strict";
import { test } from "node:test";
import { logIndex, offset, replicaId, term } from "../../../src/base/ids.ts";
import { EntryKind } from "../../../src/base/records/entry-kind.ts";
import type { FinalReplica } from "./observations.ts";
import { at, configuration, entry, quorumSet, ReplicaSetScript, settledReplica } from "./replica-set-script.ts";

const ENTRIES = [entry(1, 1), entry(2, 1), entry(3, 1)];
const leader = (sketch: Parameters<typeof settledReplica>[2] = {}): FinalReplica =>
  settledReplica(1, ENTRIES, { role: "leader", serving: true, ...sketch });
const identicalReplicas = (): FinalReplica[] => [leader(), settledReplica(2, ENTRIES), settledReplica(3, ENTRIES)];

/** Returns the violation at the end of a run with these replicas. */
function finalViolation(replicas: readonly FinalReplica[], openRequests: readonly string[] = []): string {
  const { checker } = ReplicaSetScript.withLeader(3);
  checker.acknowledged({ baseOffset: offset(2), term: term(1) });
  checker.checkFinalState(replicas, openRequests);
  return checker.violation?.message ?? "";
}

test("identical replicas with a serving leader are no violation", () => {
  assert.equal(finalViolation(identicalReplicas()), "");
});

test("a missing leader, one that does not serve and one that does not commit are reported", () => {
  assert.match(finalViolation(identicalReplicas().slice(1)), /no leader serves/);
  assert.match(finalViolation([leader({ serving: false }), ...identicalReplicas().slice(1)]), /no leader serves/);
  assert.match(
    finalViolation([leader({ commit: 2 }), ...identicalReplicas().slice(1)]),
    /has entries up to 3 and has committed 2/,
  );
});

test("a leader of an earlier term does not count", () => {
  const newer = settledReplica(2, ENTRIES, { role: "leader", serving: true, term: 7 });
  assert.equal(finalViolation([leader(), newer, settledReplica(3, ENTRIES)]), "");
});

test("an unfinished reconfiguration is reported", () => {
  const joint = { ...configuration(), incoming: quorumSet([1, 2], 2, 1) };
  assert.match(
    finalViolation([leader({ configuration: joint }), ...identicalReplicas().slice(1)]),
    /the reconfiguration to replicas 1, 2 has not ended/,
  );
});

test("a member that is missing, failed, in doubt or behind is reported", () => {
  assert.match(finalViolation(identicalReplicas().slice(0, 2)), /replica 3 is missing/);
  assert.match(
    finalViolation([...identicalReplicas().slice(0, 2), settledReplica(3, ENTRIES, { failure: new Error("EIO") })]),
    /replica 3 has failed: EIO/,
  );
  assert.match(
    finalViolation([...identicalReplicas().slice(0, 2), settledReplica(3, ENTRIES, { isInDoubt: true })]),
    /replica 3 is still in doubt/,
  );
  assert.match(
    finalViolation([...identicalReplicas().slice(0, 2), settledReplica(3, ENTRIES.slice(0, 2))]),
    /replica 3 has entries up to 2/,
  );
});

test("a request without an answer is reported", () => {
  assert.match(finalViolation(identicalReplicas(), ["produce 17"]), /1 open: produce 17/);
});

test("replicas with different logs are reported", () => {
  const rotten = [...ENTRIES.slice(0, 2), entry(3, 1, { digest: 1 })];
  assert.match(
    finalViolation([leader(), settledReplica(2, ENTRIES), settledReplica(3, rotten)]),
    /all replicas have identical logs[\s\S]*replica 3 has entry 3\/1 with digest 1/,
  );
});

test("entries that changed in the same way on all replicas are reported", () => {
  const rotten = [...ENTRIES.slice(0, 2), entry(3, 1, { digest: 1 })];
  assert.match(
    finalViolation([
      settledReplica(1, rotten, { role: "leader", serving: true }),
      settledReplica(2, rotten),
      settledReplica(3, rotten),
    ]),
    /a log contains only entries that were appended/,
  );
});

test("an acknowledged batch that the leader does not have is reported", () => {
  const short = ENTRIES.slice(0, 2);
  assert.match(
    finalViolation([
      settledReplica(1, short, { role: "leader", serving: true }),
      settledReplica(2, short),
      settledReplica(3, short),
    ]),
    /the newest leader has every acknowledged batch/,
  );
});

test("a log without a snapshot at its start is reported, because a follower that is further behind could not catch up", () => {
  const script = new ReplicaSetScript();
  script.observe(1, { role: "leader" });
  script.write([1, 2], entry(1, 1), entry(2, 1), entry(3, 1, { kind: EntryKind.trim, trimsBefore: 2, endOffset: 2 }));
  script.observe(1, { role: "leader", commit: 3, highWatermark: 2, serving: true });
  script.checker.snapshotsSaved(replicaId(1), [logIndex(2)]);
  script.checker.dropped(replicaId(1), at(2, 1));
  const leader = settledReplica(1, [entry(3, 1, { kind: EntryKind.trim, trimsBefore: 2, endOffset: 2 })], {
    role: "leader",
    serving: true,
    configuration: configuration([1], 1, 1),
  });
  script.checker.checkFinalState([leader], []);
  const violation = (): string => script.checker.violation?.message ?? "none";
  assert.equal(violation(), "none");
  script.checker.snapshotsSaved(replicaId(1), [logIndex(3)]);
  script.checker.checkFinalState([leader], []);
  assert.match(violation(), /there is a snapshot at the start of the log[\s\S]*replica 1 has 3/);
});
