/** The entries of participants and coordinators have the same format: a version byte, and a list of steps as JSON. */
import { readEntrySteps } from "./corrupt-entry.ts";
import { checkVersion } from "./job-index.ts";

const VERSION = 1;

/** @param steps each step as JSON */
export const encodeSteps = (steps: readonly string[]): Buffer =>
  Buffer.from(`${String.fromCharCode(VERSION)}[${steps.join(",")}]`);

/** @throws QuireError UNSUPPORTED for the entry of a newer release; LOG_CORRUPT */
export function decodeSteps<Step>(body: Buffer): Step[] {
  checkVersion("an entry of transactions", body[0] ?? 0, VERSION);
  return readEntrySteps(body) as Step[];
}
