import assert from "node:assert/strict";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { resultFields } from "../../src/api/queues/queue-fields.ts";
import { KIB, queueLimits } from "../../src/base/limits.ts";

test("a result that waits for its leader keeps only the shortened text of its error", () => {
  setFlagsFromString("--expose-gc");
  const collect: () => void = runInNewContext("gc");
  const usedBytes = (): number => {
    collect();
    return process.memoryUsage().heapUsed;
  };
  const [count, text] = [50, Buffer.alloc(512 * KIB, "x")];
  const before = usedBytes();
  const results = Array.from({ length: count }, () =>
    resultFields({ outcome: 0, error: text.toString(), delayMs: 0 }, "result"),
  );
  const keptBytes = usedBytes() - before;
  assert.ok(keptBytes < (count * text.length) / 4, `${keptBytes} bytes are kept`);
  for (const { error } of results) assert.equal(error, "x".repeat(queueLimits.errorLength));
});
