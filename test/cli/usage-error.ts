import assert from "node:assert/strict";
import { QuireError } from "../../src/base/errors.js";
import { ExitCode, exitCodeOf } from "../../src/cli/command-line/exit-codes.js";

/** Asserts that `run` throws an error with this message, whose exit code is that of wrong usage. */
export function assertUsageError(run: () => unknown, message: RegExp): void {
  assert.throws(
    run,
    (thrown) => thrown instanceof QuireError && message.test(thrown.message) && exitCodeOf(thrown) === ExitCode.usage,
  );
}
