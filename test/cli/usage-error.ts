import assert from "node:assert/strict";
import { QuireError } from "../../src/base/errors.ts";
import { ExitCode, exitCodeOf } from "../../src/cli/command-line/exit-codes.ts";

/** Asserts that `run` throws an error with this message, whose exit code is that of wrong usage. */
export function assertUsageError(run: () => unknown, message: RegExp): void {
  assert.throws(
    run,
    (thrown) => thrown instanceof QuireError && message.test(thrown.message) && exitCodeOf(thrown) === ExitCode.usage,
  );
}
