import assert from "node:assert/strict";
import { test } from "node:test";
import { loadCommands } from "../../../../src/cli/command-line/load-commands.ts";
import { alertRules } from "../../../deploy/alert-scenario.ts";

test("the first steps name commands that exist", async () => {
  for (const { alert, annotations } of alertRules) {
    for (const [, words = ""] of annotations.first_step.matchAll(/`quire ([a-z -]+?)(?= --| \{|`)/g)) {
      await assert.doesNotReject(loadCommands(words.split(" ")), `${alert}: quire ${words}`);
    }
  }
});
