/** The format of what handlers return: JSON, or no bytes for `undefined`. */
import { isUtf8 } from "node:buffer";
import { resultLimits, resultTooLarge } from "../../base/queues/job-results.js";
import { checkNothingIsLost } from "../shared/serializers.js";
import { errorText } from "./error-text.js";

/**
 * Returns the bytes of a result, or the reason why it cannot be stored. Never throws, because the job is done either
 * way.
 *
 * @internal
 */
export function encodeResult(returned: unknown): { readonly value: Buffer } | { readonly error: string } {
  try {
    const json = JSON.stringify(returned);
    if (json === undefined) return { error: `the result is a ${typeof returned}, which JSON cannot express` };
    if (returned !== null && (json === "{}" || json === "null")) checkNothingIsLost(returned);
    const value = Buffer.from(json);
    return value.length > resultLimits.resultBytes ? { error: resultTooLarge(value.length) } : { value };
  } catch (thrown) {
    return { error: `the result cannot be serialized as JSON: ${errorText(thrown)}` };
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
