import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError, REASONS, type Reason } from "../../../src/base/errors.ts";
import { verdictOnWrite, type WriteFacts } from "../../../src/client/produce/write-verdict.ts";

test("without a sequence, a batch that may have been written is sent again only if the user accepts duplicates", () => {
  for (const reason of Object.keys(REASONS) as Reason[]) {
    const error = new QuireError(reason, "x");
    const never = reason === "PARTITIONS_ADDED" ? "resend" : "reject";
    const expected = { never, refresh: "resend", wait: "resend", idempotent: "resend" }[error.retry];
    const facts = { hasSequence: false, isCurrent: false, outcomeUnknown: false };
    assert.equal(verdictOnWrite(error, { ...facts, retryUnknown: true }), expected, reason);
    assert.equal(
      verdictOnWrite(error, { ...facts, retryUnknown: false }),
      error.retry === "idempotent" ? "reject" : expected,
      reason,
    );
  }
});

test("with a sequence, a batch that may have been written is sent again, and new sequences need certainty that it was not", () => {
  const verdict = (reason: Reason, change: Partial<WriteFacts> = {}): string =>
    verdictOnWrite(new QuireError(reason, "x"), {
      hasSequence: true,
      isCurrent: true,
      outcomeUnknown: false,
      retryUnknown: false,
      ...change,
    });
  assert.equal(verdict("WRITE_OUTCOME_UNKNOWN"), "resend");
  assert.equal(verdict("NOT_LEADER"), "resend");
  assert.equal(verdict("OUT_OF_ORDER_SEQUENCE"), "renumber");
  assert.equal(verdict("OUT_OF_ORDER_SEQUENCE", { outcomeUnknown: true }), "unknown");
  assert.equal(verdict("PRODUCER_FENCED"), "fenced");
  assert.equal(verdict("PRODUCER_FENCED", { isCurrent: false }), "unknown");
  assert.equal(verdict("DUPLICATE_SEQUENCE"), "unknown");
  assert.equal(verdict("RECORD_TOO_LARGE"), "reject");
});
