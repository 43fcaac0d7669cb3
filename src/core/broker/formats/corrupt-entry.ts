/**
 * Checks of the content of log entries. Checksums find damage by a disk or a network, but a faulty broker can send any
 * content. The error stops only the replica, whereas a broken invariant would stop the broker, again at every start.
 */
import { QuireError } from "../../../base/errors.ts";

export const corruptEntry = (problem: string, cause?: unknown): QuireError =>
  new QuireError("LOG_CORRUPT", `a log entry cannot be read: ${problem}`, { cause });

/** Reads a little-endian int64. @throws QuireError LOG_CORRUPT */
export function readEntryNumber(body: Buffer, at: number): number {
  const value = Number(body.readBigInt64LE(at));
  if (!Number.isSafeInteger(value)) throw corruptEntry(`it has the number ${value}, beyond ±(2^53 − 1)`);
  return value;
}

/** Reads the JSON list of objects that follows the version byte. @throws QuireError LOG_CORRUPT */
export function readEntrySteps(body: Buffer): object[] {
  let steps: unknown;
  try {
    steps = JSON.parse(body.toString("utf8", 1));
  } catch (cause) {
    throw corruptEntry("its steps are not JSON", cause);
  }
  if (!Array.isArray(steps) || !steps.every((step) => typeof step?.kind === "string"))
    throw corruptEntry("it is not a list of steps");
  return steps;
}
