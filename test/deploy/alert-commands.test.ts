import assert from "node:assert/strict";
import { test } from "node:test";
import { alertRules } from "./alert-scenario.ts";

test("the commands for a Kafka group do not select the Quire group with the same name", () => {
  const commands = alertRules.flatMap(({ annotations }) => annotations.first_step.match(/`quire group [^`]+`/g) ?? []);
  assert.notEqual(commands.length, 0);
  for (const command of commands) assert.ok(command.includes("{{ if $labels.kind }} --kafka{{ end }}"), command);
});
