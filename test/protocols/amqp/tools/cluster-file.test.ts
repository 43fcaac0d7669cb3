import assert from "node:assert/strict";
import { test } from "node:test";
import { stateKinds } from "../../../../src/installed/state-kinds.ts";
import { parseClusterFile } from "../../../../src/tools/cluster-file/cluster-file.ts";

test("an ambiguous number in the arguments of a queue is reported with its line", () => {
  const content = "amqpQueues:\n  - { name: a, arguments: { x-message-ttl: 60.000 } }";
  assert.throws(() => parseClusterFile({ path: "f", content }, stateKinds), /f:2: .*plain digits/);
});
