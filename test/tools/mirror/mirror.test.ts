import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { environmentOf, sideConnection } from "../../../src/cli/mirror/mirror-connection.ts";
import { type MirrorReport, statusLine } from "../../../src/cli/mirror/mirror-report.ts";
import { Findings } from "../../../src/tools/mirror/findings.ts";
import { shouldMove } from "../../../src/tools/mirror/group-mirror.ts";
import { topicChoice } from "../../../src/tools/mirror/topic-choice.ts";

test("a side gets its own variables, and neither those of the other side nor the plain ones", () => {
  const environment = {
    HOME: "/home",
    QUIRE_TOKEN: "plain",
    QUIRE_SOURCE_TOKEN: "source",
    QUIRE_TARGET_CA_FILE: "ca.pem",
  };
  assert.deepEqual(environmentOf("source", environment), { HOME: "/home", QUIRE_TOKEN: "source" });
  assert.deepEqual(environmentOf("target", environment), { HOME: "/home", QUIRE_CA_FILE: "ca.pem" });
});

test("the error for empty addresses names the flag or the variable of the side", async (context) => {
  process.env["QUIRE_SOURCE_BROKERS"] = "";
  context.after(() => delete process.env["QUIRE_SOURCE_BROKERS"]);
  await assert.rejects(sideConnection("source", { brokers: undefined, profile: undefined }), {
    message: /^QUIRE_SOURCE_BROKERS is empty/,
  });
  await assert.rejects(sideConnection("target", { brokers: " ", profile: undefined }), {
    message: /^--target-brokers is empty/,
  });
});

test("exclusions win over names and patterns, and invalid patterns are refused", () => {
  const flags = { topics: ["orders", "old", "pay.*"], exclude: ["old", "*.test"], groups: [], prefix: "" };
  const choice = topicChoice(flags);
  assert.deepEqual(["orders", "orders2", "old", "pay.eu", "pay.test"].filter(choice.hasTopic), ["orders", "pay.eu"]);
  assert.deepEqual([choice.named, choice.hasGroup("any")], [["orders"], false]);
  assert.throws(() => topicChoice({ ...flags, topics: ["^orders"] }), { reason: "INVALID_NAME" });
  assert.throws(() => topicChoice({ ...flags, prefix: "EU/" }), { reason: "INVALID_NAME" });
});

test("a position moves back only from where the mirror has put it", () => {
  assert.equal(shouldMove({ wanted: 5, present: undefined, copied: undefined }), true);
  assert.equal(shouldMove({ wanted: 5, present: 4, copied: undefined }), true);
  assert.equal(shouldMove({ wanted: 5, present: 5, copied: 5 }), false);
  assert.equal(shouldMove({ wanted: 5, present: 9, copied: 9 }), true);
  assert.equal(shouldMove({ wanted: 5, present: 9, copied: 4 }), false);
  assert.equal(shouldMove({ wanted: 5, present: 9, copied: undefined }), false);
});

test("an outage is told once, and so are a lasting error after it and its end", () => {
  const lines: string[] = [];
  const findings = new Findings((line) => lines.push(line));
  for (const reason of ["BROKER_UNREACHABLE", "DEADLINE", "PERMISSION_DENIED", "PERMISSION_DENIED"] as const)
    findings.problem("a/0", new QuireError(reason, reason));
  findings.solved("a/0");
  findings.solved("a/0");
  assert.deepEqual(lines, ["a/0: BROKER_UNREACHABLE", "a/0: PERMISSION_DENIED", "a/0: works again"]);
});

test("the status shows lag and rates, and does not say caught up while there is a problem", () => {
  const idle: MirrorReport = {
    timeMs: 0,
    copiedRecords: 0,
    copiedBytes: 0,
    lag: 0,
    lagMs: 0,
    groups: 1,
    topics: [],
    problems: [],
  };
  const busy = { ...idle, timeMs: 2_000, copiedRecords: 1_000, copiedBytes: 4_000_000, lag: 1_200, lagMs: 1_500 };
  assert.equal(statusLine(idle, idle), "0 topics, 1 group · caught up");
  assert.equal(statusLine(busy, idle), "0 topics, 1 group · lag 1,200 records, 1.5 s · copying 500/s, 2 MB/s");
  assert.equal(
    statusLine({ ...idle, problems: [{ subject: "a/0", reason: "DEADLINE", message: "" }] }, idle),
    "0 topics, 1 group · no known lag · 1 problem: a/0",
  );
});
