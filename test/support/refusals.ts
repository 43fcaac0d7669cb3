import assert from "node:assert/strict";
import { QuireError, type Reason } from "../../src/base/errors.ts";

/** Returns the error of `run`, which must fail with this reason. */
export async function refusal(reason: Reason, run: () => unknown): Promise<QuireError> {
  try {
    await run();
  } catch (thrown) {
    assert.ok(thrown instanceof QuireError, `not a QuireError: ${String(thrown)}`);
    assert.equal(thrown.reason, reason, thrown.message);
    return thrown;
  }
  throw new assert.AssertionError({ message: `expected an error with reason ${reason}, and there was none` });
}
