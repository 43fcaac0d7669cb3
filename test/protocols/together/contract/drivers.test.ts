import assert from "node:assert/strict";
import { test } from "node:test";
import { allListeners } from "../../../../src/node/settings.ts";
import { drivers } from "./drivers.ts";

test("each row of the table of listeners has a driver for the contract suite, which needs a leader only if the row says so", () => {
  for (const { name, clientsFindLeaders } of allListeners.filter(({ repeats }) => repeats === undefined)) {
    assert.ok(
      drivers.some(({ protocol, needsLeader }) => protocol === name && needsLeader === clientsFindLeaders),
      `add a driver for ${name} to drivers.ts`,
    );
  }
});
