import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { isAtLimit } from "../../../src/base/retry.ts";
import { fromOutcome, toOutcome } from "../../../src/server/routing/peer-outcome.ts";

test("a limit that clears by itself is still worth waiting for after another broker has passed its refusal on", () => {
  const forwarded = (options: { retryAfterMs?: number }) =>
    fromOutcome(JSON.parse(JSON.stringify(toOutcome(new QuireError("QUOTA_EXCEEDED", "full", options))))) as QuireError;

  assert.deepEqual([forwarded({ retryAfterMs: 1_000 }), forwarded({})].map(isAtLimit), [false, true]);
});
