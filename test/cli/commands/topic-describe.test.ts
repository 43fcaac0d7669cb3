import assert from "node:assert/strict";
import { test } from "node:test";
import { completeText } from "../../../src/cli/commands/topic-describe.ts";

test("replicas in an unknown condition are not shown as incomplete", () => {
  const unknown = { nodeId: 2, condition: "unknown" } as const;
  assert.equal(completeText(undefined), "?");
  assert.equal(completeText([unknown]), "?");
  assert.equal(completeText([{ nodeId: 1, condition: "complete" }, unknown]), "1");
  assert.equal(completeText([]), "none");
});
