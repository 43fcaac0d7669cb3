import assert from "node:assert/strict";
import { test } from "node:test";
import { PartitionCommits } from "../../../src/client/consume/partition-commits.ts";

test("a gap counts as processed only when the records before it are", () => {
  const commits = new PartitionCommits({ topic: "t", partition: 0, generation: 1 }, 0, {
    onChange: () => {},
    onLost: () => {},
  });
  commits.markGap(5, 8);
  commits.markGap(8, 9);
  commits.markProcessed(4);
  assert.equal(commits.processed, 4);
  commits.markProcessed(5);
  assert.equal(commits.processed, 9);
  commits.markGap(9, 12);
  assert.equal(commits.processed, 12);
});
