/** The transport contract on the simulated network. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { onSimulation } from "./test-network.ts";
import { transportContract } from "./transport-contract.ts";

for (const { name, run, expected } of transportContract)
  test(name, async () => assert.deepEqual(await onSimulation(run), expected));
