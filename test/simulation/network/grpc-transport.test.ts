/**
 * The transport contract on grpc-js. The simulated transport has a file of its own, because the system's timers throw
 * during a simulation.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { onGrpc } from "./test-transport.ts";
import { transportContract } from "./transport-contract.ts";

for (const { name, run, expected } of transportContract)
  test(name, async () => assert.deepEqual(await onGrpc(run), expected));
