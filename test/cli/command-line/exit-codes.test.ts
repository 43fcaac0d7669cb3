import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { exitCodeOf } from "../../../src/cli/command-line/exit-codes.ts";

test("the exit code tells the kind of an error", () => {
  const codeOf = (reason: ConstructorParameters<typeof QuireError>[0]): number =>
    exitCodeOf(new QuireError(reason, "x"));
  assert.equal(codeOf("INVALID_QUORUM"), 2);
  assert.equal(codeOf("LEADER_UNKNOWN"), 3);
  assert.equal(codeOf("WRITE_OUTCOME_UNKNOWN"), 3);
  assert.equal(codeOf("TOPIC_NOT_FOUND"), 4);
  assert.equal(codeOf("TOPIC_ALREADY_EXISTS"), 5);
  assert.equal(codeOf("CREDENTIALS_REFUSED"), 6);
  assert.equal(codeOf("PERMISSION_DENIED"), 6);
  assert.equal(codeOf("NOT_ENOUGH_BROKERS"), 1);
  assert.equal(exitCodeOf(new TypeError("x")), 70);
});
