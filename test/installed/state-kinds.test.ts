import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { stateKinds } from "../../src/installed/state-kinds.js";
import type { StateKind } from "../../src/tools/state-kinds/state-kind.js";

const HEAD = "| State | Backup | [Mirror](mirror.md) | [Export](cluster-file.md) |\n| --- | --- | --- | --- |\n";

function cellOf(handling: StateKind["backup" | "mirror" | "definition"]): string {
  return "copied" in handling ? ["yes", handling.copied].filter(Boolean).join(", ") : ["no", handling.omitted].filter(Boolean).join("; ");
}

test("the table in the manual is that of the kinds", () => {
  const rows = stateKinds.map(
    ({ name, title = name, backup, mirror, definition }) => `| ${[title, ...[backup, mirror, definition].map(cellOf)].join(" | ")} |`,
  );
  const written = readFileSync("docs/backup.md", "utf8").split(HEAD)[1]?.split("\n\n")[0]?.split("\n") ?? [];
  // The manual also describes the protocols that this tree lacks.
  const absent = ["AMQP", "MQTT", "RocketMQ"].filter((protocol) => !existsSync(`src/protocols/${protocol.toLowerCase()}`));
  const expected = written.filter((row) => !absent.some((protocol) => row.split("|")[1]?.includes(protocol)));
  assert.ok(rows.join("\n") === expected.join("\n"), `docs/backup.md needs this table:\n\n${HEAD}${rows.join("\n")}\n`);
});

test("no two kinds have the same name, because one search would replace the other", () => {
  assert.equal(new Set(stateKinds.map(({ name }) => name)).size, stateKinds.length);
});
