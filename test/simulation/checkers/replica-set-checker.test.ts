/** Each invariant of a replica set, with a short history that violates it and similar ones that do not. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { logIndex, offset, replicaId, term } from "../../../src/base/ids.ts";
import { EntryKind } from "../../../src/base/records/entry-kind.ts";
import type { Message } from "../../../src/core/consensus/types.ts";
import { acknowledges, at, configuration, entry, quorumSet, ReplicaSetScript } from "./replica-set-script.ts";

const one = replicaId(1);
const two = replicaId(2);
const three = replicaId(3);

function violates({ checker }: ReplicaSetScript, invariant: RegExp, actual?: RegExp): void {
  assert.match(checker.violation?.invariant ?? "nothing", invariant);
  if (actual !== undefined) assert.match(checker.violation?.actual ?? "", actual);
  assert.ok((checker.violation?.report().split("\n").length ?? 0) < 50, "a report is short");
}

const isValid = ({ checker }: ReplicaSetScript): void => assert.equal(checker.violation?.report(), undefined);

test("commits of two leaders in turn are no violation", () => {
  const script = ReplicaSetScript.withLeader(3);
  script.observe(2, { commit: 3 });
  script.write([3], entry(1, 1), entry(2, 1));
  script.observe(2, { role: "leader", term: 2, commit: 3 });
  script.write([2, 3].slice(0, 1), entry(4, 2, { kind: EntryKind.noOp, endOffset: 3 }));
  script.write([3], entry(3, 1), entry(4, 2, { kind: EntryKind.noOp, endOffset: 3 }));
  script.observe(2, { role: "leader", term: 2, commit: 4, highWatermark: 3, serving: true });
  script.observe(1, { term: 2, commit: 3 });
  script.checker.acknowledged({ baseOffset: offset(2), term: term(1), bodyCrc32: entry(3, 1).bodyCrc32 });
  isValid(script);
  assert.deepEqual(script.checker.committed, at(4, 2));
  assert.equal(script.checker.elections, 2);
});

test("two leaders in one term are reported", () => {
  const script = new ReplicaSetScript();
  script.observe(1, { role: "leader", term: 5 });
  script.observe(1, { term: 6 });
  isValid(script);
  script.observe(2, { role: "leader", term: 5 });
  violates(script, /a term has at most one leader/, /replica 2, life 1, is a leader too/);
});

test("a leader that restarts and leads the same term is reported", () => {
  const script = new ReplicaSetScript();
  script.observe(1, { role: "leader", term: 5 });
  script.checker.stopped(one);
  script.start(1);
  script.observe(1, { role: "leader", term: 5 });
  violates(script, /a term has at most one leader/, /life 2/);
});

test("a leader that truncates its log or installs a snapshot is reported", () => {
  const truncating = ReplicaSetScript.withLeader(1);
  truncating.append(1, entry(2, 1));
  truncating.checker.truncated(one, logIndex(2), true);
  violates(truncating, /a leader only appends to its log/);
  const replaced = ReplicaSetScript.withLeader(2);
  replaced.checker.snapshotInstalled(one, at(2, 1), true);
  violates(replaced, /a leader only appends to its log/);
});

test("different entries with the same index and term are reported", () => {
  const script = new ReplicaSetScript();
  script.append(1, entry(1, 1));
  script.append(2, entry(1, 1, { digest: 7 }));
  violates(script, /entries with the same index and term are identical/, /replica 2 appends it with digest 7/);
});

test("the same entry after different entries is reported", () => {
  const script = new ReplicaSetScript();
  script.append(1, entry(1, 1), entry(2, 3));
  script.append(2, entry(1, 2), entry(2, 3));
  violates(script, /entries with the same index and term are identical/, /after other entries/);
});

test("a gap in a log and an entry that was never appended are reported", () => {
  const gap = new ReplicaSetScript();
  gap.append(1, entry(2, 1));
  violates(gap, /a log has no gap/);
  const invented = new ReplicaSetScript();
  invented.start(1, { last: 2, terms: [[1, 9]] });
  violates(invented, /a log contains only entries that were appended/, /finds entry 2\/9/);
});

test("an elected leader without a committed entry is reported", () => {
  const script = ReplicaSetScript.withLeader(3);
  script.write([3], entry(1, 1), entry(2, 1));
  script.observe(3, { role: "leader", term: 2 });
  violates(script, /an elected leader has every committed entry/, /its last entry is 2\/1/);
});

test("an elected leader need not have entries that later leaders committed", () => {
  const script = new ReplicaSetScript();
  script.observe(1, { role: "leader", term: 4 });
  script.write([1, 2], entry(1, 4));
  script.observe(1, { role: "leader", term: 4, commit: 1 });
  script.observe(3, { role: "leader", term: 3 });
  isValid(script);
});

test("an elected leader may have committed entries only in its snapshot", () => {
  const script = ReplicaSetScript.withLeader(3, { cutPolicy: "state" });
  script.checker.snapshotInstalled(three, at(3, 1), false);
  script.observe(3, { role: "leader", term: 2, commit: 3 });
  isValid(script);
});

test("a replica that commits a different entry is reported", () => {
  const script = ReplicaSetScript.withLeader(2);
  script.write([3], entry(1, 1), entry(2, 2));
  script.observe(3, { term: 2, commit: 2 });
  violates(script, /all replicas commit the same entries/, /replica 3 commits 2\/2/);
});

test("a replica that commits later entries of a different log is reported", () => {
  const script = ReplicaSetScript.withLeader(2);
  script.write([3], entry(1, 1), entry(2, 2), entry(3, 2));
  script.observe(3, { term: 2, commit: 3 });
  violates(script, /all replicas commit the same entries/, /has term 2 at 2/);
});

test("a commit beyond the end of the log and an applied uncommitted entry are reported", () => {
  const beyond = ReplicaSetScript.withLeader(1);
  beyond.observe(2, { commit: 2 });
  violates(beyond, /a replica commits only entries of its log/);
  const applied = ReplicaSetScript.withLeader(1);
  applied.observe(2, { applied: 1 });
  violates(applied, /only committed entries are applied/);
});

test("a committed entry on fewer than W disks is reported, even if W replicas have it in memory", () => {
  const script = new ReplicaSetScript();
  script.observe(1, { role: "leader" });
  script.write([1], entry(1, 1));
  script.append(2, entry(1, 1));
  script.append(3, entry(1, 1));
  script.observe(1, { role: "leader", commit: 1 });
  violates(script, /a committed entry is on W disks/, /disks with it is 1/);
});

test("a commit in a joint configuration needs W disks of both sets", () => {
  const joint = { ...configuration([1, 2], 2, 1), incoming: quorumSet([2, 3], 2, 1) };
  const script = new ReplicaSetScript();
  script.observe(1, { role: "leader", configuration: joint });
  script.write([1, 2], entry(1, 1));
  script.observe(1, { role: "leader", commit: 1, configuration: joint });
  violates(script, /a committed entry is on W disks/, /disks with it is 2 and 1/);
  const both = new ReplicaSetScript();
  both.observe(1, { role: "leader", configuration: joint });
  both.write([1, 2, 3], entry(1, 1));
  both.observe(1, { role: "leader", commit: 1, configuration: joint });
  isValid(both);
});

test("acknowledgements from before a damage count, and with deferred fsync no disks are needed", () => {
  const damaged = new ReplicaSetScript();
  damaged.observe(1, { role: "leader" });
  damaged.write([1, 2], entry(1, 1));
  damaged.checker.stopped(two);
  damaged.start(2, { isInDoubt: true });
  damaged.observe(1, { role: "leader", commit: 1 });
  isValid(damaged);
  const deferred = new ReplicaSetScript({ isSyncDeferred: true });
  deferred.observe(1, { role: "leader" });
  deferred.append(1, entry(1, 1));
  deferred.observe(1, { role: "leader", commit: 1 });
  isValid(deferred);
});

test("a lower saved term and a changed vote are reported, also after a restart", () => {
  const back = new ReplicaSetScript();
  back.save(1, 4, null);
  back.save(1, 4, 2);
  isValid(back);
  back.save(1, 3, null);
  violates(back, /a saved term never falls, and a saved vote never changes/, /replica 1 has term 3/);
  const changed = new ReplicaSetScript();
  changed.save(1, 4, 2);
  changed.save(1, 4, 3);
  violates(changed, /a saved term never falls, and a saved vote never changes/, /vote 3/);
  const forgotten = new ReplicaSetScript();
  forgotten.save(1, 4, 2);
  forgotten.checker.stopped(one);
  forgotten.start(1, { vote: [4, null] });
  violates(forgotten, /a saved term never falls, and a saved vote never changes/, /vote null/);
});

test("a vote that is sent before it is on disk is reported", () => {
  const granted = { kind: "vote-reply", term: term(2), granted: true } as const;
  const asks = { kind: "vote", term: term(2), last: at(0, 0), transfer: false } as const;
  const script = new ReplicaSetScript();
  script.save(2, 2, 1);
  script.send(2, 1, granted);
  script.save(1, 2, 1);
  script.send(1, 2, asks);
  isValid(script);
  script.send(2, 3, granted);
  violates(script, /a vote is on disk before it is sent/, /its vote for 1 in term 2/);
  const candidate = new ReplicaSetScript();
  candidate.save(1, 2, null);
  candidate.send(1, 2, asks);
  violates(candidate, /a vote is on disk before it is sent/);
});

test("an acknowledgement before the entry or its term is on disk is reported", () => {
  const early = new ReplicaSetScript();
  early.append(2, entry(1, 1));
  early.send(2, 1, acknowledges(1, 1));
  violates(early, /an entry is on disk before it is acknowledged/);
  const termless = new ReplicaSetScript();
  termless.save(2, 1, null);
  termless.write([2], entry(1, 2));
  termless.send(2, 1, acknowledges(1, 2));
  violates(termless, /a term is on disk before an entry is acknowledged in it/);
});

for (const [what, before, after] of [
  ["term", { term: 3 }, { term: 2 }],
  ["commit index", { commit: 2 }, { commit: 1, applied: 1 }],
  ["applied index", { commit: 2, applied: 2 }, { commit: 2, applied: 1 }],
  ["high watermark", { commit: 2, applied: 0, highWatermark: 2 }, { commit: 2, applied: 0, highWatermark: 1 }],
] as const) {
  test(`a ${what} that goes back is reported`, () => {
    const script = ReplicaSetScript.withLeader(2);
    script.observe(2, before);
    isValid(script);
    script.observe(2, after);
    violates(script, /never go back/, /replica 2/);
  });
}

test("a term below the saved one after a restart is reported", () => {
  const script = new ReplicaSetScript();
  script.save(1, 4, null);
  script.checker.stopped(one);
  script.start(1);
  script.observe(1, { term: 3 });
  violates(script, /never go back/, /has 3/);
});

test("a new leader that serves with a lower high watermark is reported", () => {
  const script = ReplicaSetScript.withLeader(2);
  script.observe(2, { role: "leader", term: 2, commit: 2, applied: 1 });
  isValid(script);
  script.observe(2, { role: "leader", term: 2, commit: 2, applied: 1, serving: true });
  violates(script, /never go back/, /serves in term 2 with high watermark 1/);
});

test("a high watermark away from the end of the records is reported", () => {
  const script = ReplicaSetScript.withLeader(2);
  script.observe(2, { commit: 2, highWatermark: 3 });
  violates(script, /the high watermark is the offset after the last applied record/, /has 3/);
});

test("a follower that serves is reported", () => {
  const script = new ReplicaSetScript();
  script.observe(1, { serving: true });
  violates(script, /only a leader serves/);
});

test("the truncation of a committed entry is reported, whether the replica knows of the commit or not", () => {
  const known = ReplicaSetScript.withLeader(2);
  known.observe(2, { commit: 2 });
  known.checker.truncated(two, logIndex(2), false);
  violates(known, /no committed entry is truncated/);
  const unknown = ReplicaSetScript.withLeader(2);
  unknown.checker.truncated(two, logIndex(2), false);
  violates(unknown, /no committed entry is truncated/, /from 2/);
  const dropped = ReplicaSetScript.withLeader(3, { cutPolicy: "state" });
  dropped.checker.snapshotInstalled(three, at(3, 1), false);
  dropped.append(3, entry(4, 1));
  dropped.checker.truncated(three, logIndex(2), false);
  violates(dropped, /no committed entry is truncated/, /from 2/);
  const conflict = ReplicaSetScript.withLeader(2);
  conflict.append(3, entry(1, 1), entry(2, 0));
  conflict.checker.truncated(three, logIndex(2), false);
  conflict.append(3, entry(2, 1));
  isValid(conflict);
});

test("a log without its synced entries and without a doubt is reported", () => {
  const script = ReplicaSetScript.withLeader(2);
  script.checker.stopped(two);
  script.start(2, { last: 1, terms: [[1, 1]] });
  violates(script, /a log that lost synced entries is in doubt/, /finds a log up to 1\/1/);
  const honest = ReplicaSetScript.withLeader(2);
  honest.checker.stopped(two);
  honest.start(2, { last: 1, terms: [[1, 1]], isInDoubt: true });
  isValid(honest);
  const unsynced = ReplicaSetScript.withLeader(2);
  unsynced.append(2, entry(3, 1));
  unsynced.checker.stopped(two);
  unsynced.start(2, { last: 2, terms: [[1, 1]] });
  isValid(unsynced);
});

test("a loss misleads a replica set only if nobody could notice it, and the replica takes part before it learns", () => {
  const isMisledAfter = (loss: "hidden" | "witnessed" | "unwitnessed", ...messages: Message[]): boolean => {
    const script = ReplicaSetScript.withLeader(2);
    script.checker.stopped(two);
    if (loss !== "hidden") script.checker.wentBack(two, { isWitnessed: loss === "witnessed" });
    script.start(2, { last: 1, terms: [[1, 1]], mayHideLoss: loss === "hidden" });
    for (const message of messages) script.send(2, 1, message);
    isValid(script);
    return script.checker.isMisled;
  };
  const query: Message = { kind: "tail-query", term: term(1), nonce: 1 };
  for (const loss of ["hidden", "unwitnessed"] as const) {
    assert.equal(isMisledAfter(loss), false);
    assert.equal(isMisledAfter(loss, query, acknowledges(1, 1)), false);
    assert.equal(isMisledAfter(loss, acknowledges(1, 1), query), true);
  }
  assert.equal(isMisledAfter("witnessed", acknowledges(1, 1)), false);
  const complete = ReplicaSetScript.withLeader(2);
  complete.checker.wentBack(two, { isWitnessed: false });
  complete.start(2, { last: 2, terms: [[1, 1]] });
  complete.send(2, 1, acknowledges(2, 1));
  assert.equal(complete.checker.isMisled, false);
});

test("dropping untrimmed, unapplied or unsynced entries is reported", () => {
  const untrimmed = ReplicaSetScript.withLeader(3);
  untrimmed.observe(2, { commit: 3 });
  untrimmed.checker.dropped(two, at(2, 1));
  violates(untrimmed, /only trimmed records are dropped/, /offsets below 2/);
  const early = ReplicaSetScript.withLeader(3, { cutPolicy: "state" });
  early.observe(2, { commit: 1 });
  early.checker.dropped(two, at(2, 1));
  violates(early, /only applied entries are dropped/);
  const elsewhere = ReplicaSetScript.withLeader(3, { cutPolicy: "state" });
  elsewhere.checker.dropped(two, at(2, 5));
  violates(elsewhere, /a log starts after one of its entries/, /up to 2\/5/);
  const unsynced = ReplicaSetScript.withLeader(3, { cutPolicy: "state" });
  unsynced.append(3, entry(1, 1));
  unsynced.checker.dropped(three, at(1, 1));
  violates(unsynced, /only synced entries are dropped/);
});

test("trimmed entries may be dropped", () => {
  const script = new ReplicaSetScript();
  script.observe(1, { role: "leader" });
  script.write([1, 2], entry(1, 1), entry(2, 1), entry(3, 1, { kind: EntryKind.trim, trimsBefore: 2, endOffset: 2 }));
  script.observe(1, { role: "leader", commit: 3, highWatermark: 2 });
  script.checker.dropped(one, at(2, 1));
  isValid(script);
});

test("a drop of records that ends between two snapshots is reported at once", () => {
  const script = new ReplicaSetScript();
  script.observe(1, { role: "leader" });
  script.write([1, 2], entry(1, 1), entry(2, 1), entry(3, 1, { kind: EntryKind.trim, trimsBefore: 2, endOffset: 2 }));
  script.observe(1, { role: "leader", commit: 3, highWatermark: 2 });
  script.checker.snapshotsSaved(one, [logIndex(0), logIndex(2)]);
  script.checker.dropped(one, at(1, 1));
  violates(script, /there is a snapshot at the start of the log/, /replica 1 has 0, 2/);
});

test("a log start without a snapshot that reaches it is reported", () => {
  const cut = ReplicaSetScript.withLeader(3, { cutPolicy: "state" });
  cut.observe(2, { commit: 3 });
  cut.checker.snapshotsSaved(two, [logIndex(1)]);
  cut.checker.dropped(two, at(2, 1));
  violates(cut, /a snapshot reaches the start of the log/, /replica 2 has 1/);
  const kept = ReplicaSetScript.withLeader(3, { cutPolicy: "state" });
  kept.observe(2, { commit: 3 });
  kept.checker.snapshotsSaved(two, [logIndex(1), logIndex(2)]);
  kept.checker.dropped(two, at(2, 1));
  isValid(kept);
});

test("installing an uncommitted, older or unsaved snapshot is reported", () => {
  const other = ReplicaSetScript.withLeader(3, { cutPolicy: "state" });
  other.checker.snapshotInstalled(three, at(3, 2), false);
  violates(other, /a snapshot contains only committed entries/);
  const back = ReplicaSetScript.withLeader(3, { cutPolicy: "state" });
  back.observe(2, { commit: 3 });
  back.checker.snapshotInstalled(two, at(2, 1), false);
  violates(back, /no committed entry is truncated/);
  const unsaved = ReplicaSetScript.withLeader(3, { cutPolicy: "state" });
  unsaved.checker.snapshotsSaved(three, [logIndex(0)]);
  unsaved.checker.snapshotInstalled(three, at(3, 1), false);
  violates(unsaved, /a snapshot reaches the start of the log/);
});

test("an acknowledgement of an uncommitted or different batch is reported", () => {
  const early = ReplicaSetScript.withLeader(1);
  early.append(1, entry(2, 1));
  early.checker.acknowledged({ baseOffset: offset(1), term: term(1) });
  violates(early, /an acknowledged batch is committed/, /no committed batch starts at this offset/);
  const bytes = ReplicaSetScript.withLeader(1);
  bytes.checker.acknowledged({ baseOffset: offset(0), term: term(1), bodyCrc32: 5 });
  violates(bytes, /an acknowledged batch is committed/);
  const terms = ReplicaSetScript.withLeader(1);
  terms.checker.acknowledged({ baseOffset: offset(0), term: term(2) });
  violates(terms, /an acknowledged batch is committed/);
});

test("a new leader that serves without an acknowledged batch is reported", () => {
  const script = ReplicaSetScript.withLeader(1);
  script.write([1, 2], entry(2, 1));
  script.observe(1, { role: "leader", commit: 2, applied: 1, serving: true });
  script.checker.acknowledged({ baseOffset: offset(1), term: term(1) });
  script.observe(2, { role: "leader", term: 2, commit: 2, applied: 1, serving: true });
  violates(script, /the newest leader has every acknowledged batch/, /serves in term 2 with high watermark 1/);
});
