/** The last step of a trial, which goes past the limit. */
import assert from "node:assert/strict";
import { fullSizeOf, type Population, type Trial } from "./trial.ts";

/** A slower refusal has waited for a timeout. */
const REFUSAL_MS_MAX = 5_000;

/**
 * At the full size, adds objects until one is refused, and describes the refusal. Below it, adds one object.
 *
 * @throws AssertionError if the refusal is missing, slow or unclear
 */
export async function goPastLimit(trial: Trial, { add }: Population, count: number): Promise<string | undefined> {
  if (add === undefined) return undefined;
  if (count < fullSizeOf(trial)) return add(count).then(() => undefined);
  for (let number = count; number <= trial.limit; number++) {
    const startMs = performance.now();
    try {
      await add(number);
    } catch (thrown) {
      const ms = Math.round(performance.now() - startMs);
      const outcome = `refused after ${ms} ms: ${thrown}`;
      assert.ok(ms <= REFUSAL_MS_MAX, outcome);
      assert.ok((trial.refusal ?? new RegExp(`\\b${trial.limit}\\b`)).test(String(thrown)), outcome);
      return `Object ${number + 1} was ${outcome}`;
    }
  }
  assert.fail(`more than ${trial.limit} objects were accepted`);
}
