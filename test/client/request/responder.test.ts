import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.js";
import type { Job } from "../../../src/client/queue/job.js";
import { type ResponderParts, respond } from "../../../src/client/request/responder.js";
import { ManualClock } from "../../cluster/manual-clock.js";

test("a reply that the cluster refuses is logged, and fails its job", async () => {
  const refusal = new QuireError("PERMISSION_DENIED", "user pricing may not write");
  const warnings: object[] = [];
  const parts = {
    replies: { name: "quotes.replies", send: () => Promise.reject(refusal) },
    clock: new ManualClock(),
    logger: { warn: (fields: object) => warnings.push(fields) },
    handler: () => 1,
  } as unknown as ResponderParts<number, number>;
  const job = { headers: [{ key: "quire-request-id", value: Buffer.from("1") }], signal: new AbortController().signal } as unknown as Job<number>;

  await assert.rejects(respond(parts, job), refusal);

  assert.deepEqual(warnings, [{ topic: "quotes.replies", why: refusal.message }]);
});
