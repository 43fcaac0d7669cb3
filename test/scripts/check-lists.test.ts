import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { checkLists } from "../../scripts/lint/check-lists.ts";

const IMPORTS = `import { amqpPart } from "../protocols/amqp/part.ts";\nimport { mqttPart, sessions } from "../protocols/mqtt/part.ts";\n`;

function problemsOf(code: string): string[] {
  using temporary = mkdtempDisposableSync(join(tmpdir(), "quire-lists-"));
  const folder = temporary.path;
  writeFileSync(join(folder, "list.ts"), IMPORTS + code);
  return checkLists(folder).map(
    (problem) => /list.ts (.*) without the lines that contain "(\w+)"/.exec(problem)?.slice(1).join(": ") ?? problem,
  );
}

test("a list with one line for each entry passes", () => {
  assert.deepEqual(problemsOf("export const list = [\n  amqpPart,\n  mqttPart,\n];"), []);
});

test("an entry without the name of its protocol is refused", () => {
  assert.deepEqual(problemsOf("export const list = [\n  sessions,\n];"), ["still uses sessions: mqtt"]);
});

test("a line with two protocols is refused", () => {
  assert.deepEqual(problemsOf("export const list = [\n  amqpPart, mqttPart,\n];"), [
    "loses another protocol too: amqp",
    "loses another protocol too: mqtt",
  ]);
});

test("an entry of several lines is refused", () => {
  assert.deepEqual(problemsOf("export const list = [\n  mqttPart({\n  }),\n];"), ["has a syntax error: mqtt"]);
});
