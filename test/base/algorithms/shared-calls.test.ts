import assert from "node:assert/strict";
import { test } from "node:test";
import { SharedCalls } from "../../../src/base/algorithms/shared-calls.ts";

test("callers that arrive during a call share the next one, also after a failure", async () => {
  const calls = new SharedCalls<number>();
  let count = 0;
  const ask = (key: string) => calls.run(key, async () => (++count === 1 ? assert.fail("the first") : count));
  const [first, ...others] = [ask("a"), ask("a"), ask("b"), ask("a")];
  await assert.rejects(first, /the first/);
  assert.deepEqual(await Promise.all(others), [3, 2, 3]);
  assert.equal(await ask("a"), 4);
});
