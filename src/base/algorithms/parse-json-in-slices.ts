import type { Sliced } from "../scheduler/sliced.ts";

/** One step scans or parses about this many bytes, unless a single string is longer. */
const STEP_BYTES = 16_384;
const [QUOTE, BACKSLASH, COMMA, COLON] = Buffer.from('"\\,:');
const [OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = Buffer.from("[]{}");

/**
 * Parses what `JSON.stringify` has written, with the result of `JSON.parse`. Large arrays and objects are divided
 * between their members, and `JSON.parse` reads the pieces.
 */
export function* parseJsonInSlices(bytes: Buffer): Sliced<unknown> {
  const isArray = bytes[0] === OPEN_ARRAY && bytes.at(-1) === CLOSE_ARRAY;
  const isObject = bytes[0] === OPEN_OBJECT && bytes.at(-1) === CLOSE_OBJECT;
  if (bytes.length <= STEP_BYTES || !(isArray || isObject)) return JSON.parse(bytes.toString());
  const values: unknown[] = [];
  const names: string[] = [];
  for (let start = 1; start < bytes.length;) {
    const { colon, end } = yield* memberAt(bytes, start);
    if (isObject) names.push(JSON.parse(bytes.toString("utf8", start, colon)));
    values.push(yield* parseJsonInSlices(bytes.subarray(isObject ? colon + 1 : start, end)));
    start = end + 1;
    yield;
  }
  return isArray ? values : Object.fromEntries(names.map((name, at) => [name, values[at]]));
}

/** A member ends at the next comma of its own depth, or at the last byte. `colon` follows the name, if it has one. */
function* memberAt(bytes: Buffer, start: number): Sliced<{ colon: number; end: number }> {
  const scan: Scan = { at: start, depth: 0, colon: start, isInString: false };
  while (!scanOn(bytes, scan)) yield;
  return { colon: scan.colon, end: Math.min(scan.at, bytes.length - 1) };
}

interface Scan {
  at: number;
  depth: number;
  colon: number;
  isInString: boolean;
}

/** Scans one step, and returns whether it has reached the end of the member. */
function scanOn(bytes: Buffer, scan: Scan): boolean {
  const last = bytes.length - 1;
  const stop = Math.min(last, scan.at + STEP_BYTES);
  let { at, depth, isInString } = scan;
  for (; at < stop; at++) {
    const byte = bytes[at];
    if (isInString) {
      if (byte === BACKSLASH) at++;
      else if (byte === QUOTE) isInString = false;
    } else if (byte === QUOTE) isInString = true;
    else if (byte === OPEN_ARRAY || byte === OPEN_OBJECT) depth++;
    else if (byte === CLOSE_ARRAY || byte === CLOSE_OBJECT) depth--;
    else if (depth === 0 && byte === COLON) scan.colon = at;
    else if (depth === 0 && byte === COMMA) break;
  }
  Object.assign(scan, { at, depth, isInString });
  return at < stop || at >= last;
}
