import assert from "node:assert/strict";
import { test } from "node:test";
import { jobDescription } from "../../../src/client/queue/queue-description.ts";
import type { ListedJobMessage } from "../../../src/wire/generated/messages.ts";

test("the reasons of AMQP queues have a field of their own, so that `deadReason` keeps its released values", () => {
  const jobs = ["", "lost", "maxlen", "delivery_limit"].map((deadReason) =>
    jobDescription({ deadReason } as ListedJobMessage),
  );
  assert.deepEqual(
    jobs.map(({ deadReason, amqpDeadReason }) => `${deadReason} ${amqpDeadReason}`),
    ["undefined undefined", "lost undefined", "expired maxlen", "failed delivery_limit"],
  );
});
