import assert from "node:assert/strict";
import { test } from "node:test";
import { replicaId } from "../../../src/base/ids.ts";
import { acknowledges, entry, ReplicaSetScript } from "./replica-set-script.ts";

const three = replicaId(3);

function violates({ checker }: ReplicaSetScript, invariant: RegExp, actual: RegExp): void {
  assert.match(checker.violation?.invariant ?? "nothing", invariant);
  assert.match(checker.violation?.actual ?? "", actual);
}

const isValid = ({ checker }: ReplicaSetScript): void => assert.equal(checker.violation?.report(), undefined);

test("a leader that counts an acknowledgement of an earlier term is reported", () => {
  const script = new ReplicaSetScript();
  script.observe(1, { role: "leader" });
  script.write([1, 2], entry(1, 1));
  script.send(2, 1, acknowledges(1, 1));
  script.observe(1, { role: "leader", commit: 1, matches: { 1: 1, 2: 1 } });
  isValid(script);
  script.observe(1, { role: "leader", term: 3, commit: 1 });
  script.write([1, 2], entry(2, 3));
  script.observe(1, { role: "leader", term: 3, commit: 2, matches: { 1: 2, 2: 1 } });
  violates(script, /a leader counts only acknowledgements of its own term/, /the last acknowledgement is 1\/1/);
});

test("a leader that counts unacknowledged entries is reported", () => {
  const script = new ReplicaSetScript();
  script.observe(1, { role: "leader" });
  script.write([1, 2], entry(1, 1), entry(2, 1));
  script.send(2, 1, acknowledges(1, 1));
  script.observe(1, { role: "leader", commit: 2, matches: { 2: 2 } });
  violates(script, /a leader counts only acknowledgements of its own term/, /counts 2/);
});

test("a leader may count the acknowledgements of a replica until it learns that the disk was wiped, and no later ones", () => {
  const script = new ReplicaSetScript();
  script.observe(1, { role: "leader" });
  script.write([1, 2, 3], entry(1, 1));
  script.send(2, 1, acknowledges(1, 1));
  script.send(3, 1, acknowledges(1, 1));
  script.checker.stopped(three);
  script.checker.diskLost(three);
  script.observe(1, { role: "leader", commit: 1, matches: { 2: 1, 3: 1 } });
  script.write([1, 2], entry(2, 1));
  script.send(2, 1, acknowledges(2, 1));
  script.observe(1, { role: "leader", commit: 2, matches: { 2: 2, 3: 1 } });
  isValid(script);
  script.write([1, 2], entry(3, 1));
  script.send(2, 1, acknowledges(3, 1));
  script.observe(1, { role: "leader", commit: 3, matches: { 2: 3, 3: 2 } });
  violates(
    script,
    /a leader counts only acknowledgements of its own term/,
    /counts 2; the last acknowledgement is 1\/1/,
  );
});

test("a wiped disk completes the quorum only for the entries that it has acknowledged", () => {
  const script = new ReplicaSetScript();
  script.observe(1, { role: "leader" });
  script.write([1, 3], entry(1, 1));
  script.send(3, 1, acknowledges(1, 1));
  script.write([1, 3], entry(2, 1));
  script.checker.stopped(three);
  script.checker.diskLost(three);
  script.observe(1, { role: "leader", commit: 1, matches: { 2: 0, 3: 1 } });
  isValid(script);
  script.observe(1, { role: "leader", commit: 2, matches: { 2: 0, 3: 1 } });
  violates(script, /a committed entry is on W disks/, /the number of disks with it is 1/);
});
