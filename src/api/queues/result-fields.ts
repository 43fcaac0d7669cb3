/** Checks of the results that workers send. */
import { type EncodedResults, resultBytesOf, resultLimits, resultTooLarge } from "../../base/queues/job-results.ts";
import type { PackedResults } from "../../base/queues/packed-results.ts";
import type { Settlement } from "../../core/broker/queues/queues-port.ts";
import { refuseField } from "../validate.ts";

/** This many bytes of results count like one job toward the limits of unanswered settlements. */
const BYTES_PER_JOB = 256;

export const weightOf = (settlement: Settlement): number =>
  settlement.offsets.length + Math.floor(resultBytesOf(settlement) / BYTES_PER_JOB);

/**
 * Converts the result of one job. A result that is too large becomes an error, because a refusal would run the job
 * again.
 */
export function singleResult(result: Buffer | undefined): {
  readonly results?: EncodedResults;
  readonly error?: string;
} {
  if (result === undefined || result.length === 0) return {};
  return result.length > resultLimits.resultBytes
    ? { error: resultTooLarge(result.length) }
    : { results: [result.toString("base64")] };
}

/** Checks the results of several jobs. @param field the path of the message @throws QuireError INVALID_FIELD */
export function resultList(
  { offsets, results }: { readonly offsets: readonly number[]; readonly results: PackedResults },
  field: string,
): { readonly results: PackedResults } | undefined {
  const { ends, bytes } = results;
  if (ends.length === 0) return undefined;
  const name = `${field}.results`;
  if (ends.length !== offsets.length)
    refuseField(name, `has ${ends.length} items`, `send one for each of the ${offsets.length} offsets, or none`);
  if (bytes.length > resultLimits.settlementBytes)
    refuseField(name, `have ${bytes.length} bytes`, `the limit is ${resultLimits.settlementBytes}: divide the jobs`);
  for (let at = 0; at < ends.length; at++)
    if (results.lengthAt(at) > resultLimits.resultBytes)
      refuseField(
        name,
        `has an item of ${results.lengthAt(at)} bytes`,
        `the limit is ${resultLimits.resultBytes}: send an error in its place`,
      );
  return { results };
}
