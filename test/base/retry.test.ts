import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../src/base/errors.ts";
import { retryDelayMs } from "../../src/base/retry.ts";
import { systemRandom } from "../../src/base/system-ports.ts";
import * as fc from "../support/fast-check.ts";

test("property: the pause grows to its maximum, and a broker can ask for up to ten times as much", async () => {
  const delays = { retryDelayMsMin: 20, retryDelayMsMax: 1_000 };
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 10_000 }),
      fc.option(fc.integer({ min: 0, max: 100_000 }), { nil: undefined }),
      (attempt, requestedMs) => {
        const error =
          requestedMs === undefined ? undefined : new QuireError("THROTTLED", "x", { retryAfterMs: requestedMs });
        const delayMs = retryDelayMs(attempt, delays, systemRandom, error);
        const ceiling = Math.min(1_000, 20 * 2 ** (attempt - 1));
        assert.ok(delayMs >= Math.max(Math.ceil(ceiling / 2), Math.min(requestedMs ?? 0, 10_000)));
        assert.ok(delayMs <= Math.max(ceiling, Math.min(requestedMs ?? 0, 10_000)));
      },
    ),
  );
});
