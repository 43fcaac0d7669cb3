import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { holdProcess, systemClock } from "../../../src/base/system-ports.ts";
import { untilComplete } from "../../../src/cli/status/until-complete.ts";
import type { Quire } from "../../../src/client/index.ts";

test("the timeout includes the time to connect and the last request, which does not hide the cause", async (t) => {
  t.after(holdProcess());
  let nowMs = 12_000;
  t.mock.method(systemClock, "monotonicMs", () => nowMs);
  const cluster = async ({ timeoutMs = 10_000 }) => {
    nowMs += timeoutMs;
    throw nowMs < 30_000 ? new QuireError("BROKER_UNREACHABLE", "refused") : new QuireError("DEADLINE", "too late");
  };
  await assert.rejects(untilComplete({ cluster } as unknown as Quire, { timeoutMs: 30_000, sinceMs: 0 }), {
    message: "the cluster is not complete after 30 s:\nrefused",
  });
  assert.equal(nowMs, 30_000);
});
