import assert from "node:assert/strict";
import { test } from "node:test";
import { loadCommands } from "../../src/cli/command-line/load-commands.js";
import { alertRules } from "./alert-scenario.js";

test("the first steps name commands that exist", async () => {
  for (const { alert, annotations } of alertRules) {
    for (const [, words = ""] of annotations.first_step.matchAll(/`quire ([a-z -]+?)(?= --| \{|`)/g)) {
      await assert.doesNotReject(loadCommands(words.split(" ")), `${alert}: quire ${words}`);
    }
  }
});

test("the commands for a Kafka group do not select the Quire group with the same name", () => {
  const commands = alertRules.flatMap(({ annotations }) => annotations.first_step.match(/`quire group [^`]+`/g) ?? []);
  assert.notEqual(commands.length, 0);
  for (const command of commands) assert.ok(command.includes("{{ if $labels.kind }} --kafka{{ end }}"), command);
});
