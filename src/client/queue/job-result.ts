/** The format of what handlers return: JSON, or no bytes for `undefined`. */
import { isUtf8 } from "node:buffer";
import { resultLimits, resultTooLarge } from "../../base/queues/job-results.ts";
import { checkNothingIsLost } from "../shared/serializers.ts";
import { errorText } from "./error-text.ts";
import type { JobResult } from "./job.ts";

/**
 * Counting the exact number would cost a call into Node for each job.
 *
 * @internal
 */
export const utf8BytesAtMost = (text: string): number => 3 * text.length;

const doneWithout = (error: string): JobResult => ({ outcome: "done", error });

/**
 * Returns a success with the JSON of a result, or with the reason why it cannot be stored. Never throws, because the
 * job is done either way.
 *
 * @internal
 */
export function encodeResult(returned: unknown): JobResult {
  try {
    const json = JSON.stringify(returned);
    if (json === undefined) return doneWithout(`the result is a ${typeof returned}, which JSON cannot express`);
    if (returned !== null && (json === "{}" || json === "null")) checkNothingIsLost(returned);
    if (utf8BytesAtMost(json) > resultLimits.resultBytes && Buffer.byteLength(json) > resultLimits.resultBytes)
      return doneWithout(resultTooLarge(Buffer.byteLength(json)));
    return { outcome: "done", value: json };
  } catch (thrown) {
    return doneWithout(`the result cannot be serialized as JSON: ${errorText(thrown)}`);
  }
}

/**
 * Returns the bytes themselves if they are not JSON, because workers in other languages may use any format.
 *
 * @internal
 */
export function decodeResult(bytes: Uint8Array | undefined): unknown {
  if (bytes === undefined || bytes.length === 0) return undefined;
  const copy = Buffer.from(bytes);
  try {
    return isUtf8(copy) ? JSON.parse(copy.toString()) : copy;
  } catch {
    return copy;
  }
}
