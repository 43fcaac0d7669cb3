/**
 * A leader refuses a whole batch if some of its messages exceed a length limit, and names these in the error. The
 * writer sends the others again. An acknowledged batch therefore never contains a refused message, also when a later
 * leader recognises it.
 *
 * Flags in the record index would save the round trip. But a new leader would have to repeat the verdict, other
 * protocols could not report it, and refused messages would fill the log.
 */
import { QuireError } from "../errors.ts";

/** Further ranges are named when the rest of the batch is sent again. */
const RANGES_MAX = 64;

/** Adds the refused positions to a QUEUE_FULL error. @param positions rising, and not empty */
export function overflowError({ message, details }: QuireError, positions: readonly number[]): QuireError {
  const ranges: [first: number, last: number][] = [];
  for (const position of positions) {
    const range = ranges.at(-1);
    if (range?.[1] === position - 1) range[1] = position;
    else if (ranges.length < RANGES_MAX) ranges.push([position, position]);
  }
  return new QuireError("QUEUE_FULL", message, {
    details: { ...details, positions: ranges.map((range) => range.join("-")).join(",") },
    retryAfterMs: 100,
  });
}

/** Returns a flag for each position of the refused batch, or undefined if the error names none of them. */
export function overflowOf({ reason, details }: QuireError, recordCount: number): Uint8Array | undefined {
  if (reason !== "QUEUE_FULL") return undefined;
  const flags = new Uint8Array(recordCount);
  for (const [, first, last] of String(details["positions"]).matchAll(/(\d+)-(\d+)/g))
    flags.fill(1, Number(first), Number(last) + 1);
  return flags.includes(1) ? flags : undefined;
}
