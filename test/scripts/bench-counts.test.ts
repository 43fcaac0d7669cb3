import assert from "node:assert/strict";
import { test } from "node:test";
import { messageCounter } from "../../scripts/bench/message-counter.ts";
import { startSystemCounts } from "../../scripts/bench/system-counts.ts";
import * as fc from "../support/fast-check.ts";

test("the number of gRPC messages does not depend on how they are divided into writes", async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(700)), fc.integer({ min: 1, max: 2_000 }), (lengths, writeBytes) => {
      const bytes = Buffer.concat(
        lengths.flatMap((length) => [Buffer.of(1, 0, 0, length >> 8, length), Buffer.alloc(length)]),
      );
      const count = messageCounter();
      let messages = 0;

      for (let at = 0; at < bytes.length; at += writeBytes) messages += count(bytes.subarray(at, at + writeBytes));

      assert.equal(messages, lengths.length);
    }),
  );
});

test("without perf, its counts are unknown instead of 0", async (context) => {
  const { PATH } = process.env;
  context.after(() => Object.assign(process.env, { PATH }));
  process.env["PATH"] = "/no-such-folder";

  const { systemCalls, socketWrites, syncs, wakeUps } = await (await startSystemCounts([process.pid]))();

  assert.deepEqual([systemCalls, socketWrites, syncs], [Number.NaN, Number.NaN, Number.NaN]);
  assert.equal(wakeUps >= 0, process.platform === "linux");
});
