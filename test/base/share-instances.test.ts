import assert from "node:assert/strict";
import { test } from "node:test";
import * as packaged from "quiremq";
import { HandlerFailure, QuireError, type ReceivedRecord } from "../../src/client/index.ts";

test("the errors of another copy of Quire are instances of this copy's classes", () => {
  assert.notEqual(packaged.QuireError, QuireError);
  const values: unknown[] = [
    new packaged.QuireError("INTERNAL", ""),
    new packaged.HandlerFailure({} as ReceivedRecord<unknown>, 1, ""),
    new Error(""),
    null,
    "",
  ];
  assert.deepEqual(
    [values.filter((value) => value instanceof QuireError), values.filter((value) => value instanceof HandlerFailure)],
    [[values[0]], [values[1]]],
  );
});

test("a subclass accepts only its own instances", () => {
  class Special extends QuireError {}
  const [special, plain] = [new Special("INTERNAL", ""), new QuireError("INTERNAL", "")];
  assert.deepEqual(
    [special instanceof Special, special instanceof QuireError, plain instanceof Special],
    [true, true, false],
  );
});
