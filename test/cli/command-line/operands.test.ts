import assert from "node:assert/strict";
import { test } from "node:test";
import { operandsFirst } from "../../../src/cli/command-line/operands.ts";

test("operands after -- move to the place behind the words of the command", () => {
  const ordered = (line: string): string =>
    operandsFirst(line.split(" "), ["topic", "produce"]).join(" ").replaceAll("\0", "^");
  assert.equal(ordered("produce -f x -- orders"), "produce orders -f x");
  assert.equal(ordered("-b a:1 topic describe --json -- -x"), "-b a:1 topic describe ^-x --json");
  assert.equal(ordered("topic describe -- orders"), "topic describe orders");
  assert.equal(ordered("produce orders"), "produce orders");
});
