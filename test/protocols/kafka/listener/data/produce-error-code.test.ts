import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../../src/base/errors.ts";
import { produceErrorCode } from "../../../../../src/protocols/kafka/listener/data/produce-error-code.ts";
import { ErrorCode } from "../../../../../src/protocols/kafka/protocol/error-codes.ts";

test("a batch that may be written gets REQUEST_TIMED_OUT, and a refused one does not", () => {
  const codes = (["WRITE_OUTCOME_UNKNOWN", "THROTTLED", "NOT_READY"] as const).map((reason) =>
    produceErrorCode(new QuireError(reason, "")),
  );
  assert.deepEqual(codes, [
    ErrorCode.REQUEST_TIMED_OUT,
    ErrorCode.NOT_ENOUGH_REPLICAS,
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ]);
});
