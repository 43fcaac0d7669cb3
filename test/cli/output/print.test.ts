import assert from "node:assert/strict";
import { test } from "node:test";
import { prose, table } from "../../../src/cli/output/print.ts";

test("a table has aligned columns without lines", () => {
  assert.equal(
    table(
      ["NAME", "N"],
      [
        ["orders", 3],
        ["a", 12],
      ],
    ),
    "NAME    N\norders  3\na       12",
  );
});

test("the last column of prose is wrapped to the width of a terminal, and not wrapped in a pipe", () => {
  const rows = [
    ["Never lost", "by crashes, restarts, or power loss"],
    ["Lost", "never"],
  ];
  assert.equal(
    prose(rows, 32),
    "Never lost  by crashes,\n            restarts, or power\n            loss\nLost        never",
  );
  assert.equal(prose(rows, undefined), "Never lost  by crashes, restarts, or power loss\nLost        never");
});

test("prose keeps line breaks and long words, and aligns wide characters", () => {
  const path = "/a/path/that/is/longer/than/its/column";
  const rows = [
    ["订单", `see ${path} now`],
    ["a", "one\ntwo"],
  ];
  assert.equal(prose(rows, 30), `订单  see\n      ${path}\n      now\na     one\n      two`);
});

test("a table of 10,000 rows takes little processor time", () => {
  const rows = Array.from({ length: 10_000 }, (_, at) => ["注文", at]);
  const before = process.cpuUsage();
  const lines = table(["TOPIC", "PARTITION"], rows).split("\n");
  assert.ok(process.cpuUsage(before).user < 2_000_000);
  assert.deepEqual([lines.length, lines.at(-1)], [10_001, "注文   9999"]);
});
