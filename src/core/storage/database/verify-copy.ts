/** Verifies one copy of the database while it is in use. */
import { MIB } from "../../../base/limits.ts";
import { type Database, isDamage } from "./database.ts";
import { decodeValue, entryChecksum } from "./database-content.ts";
import { NOTE_KEY, type Note } from "./note.ts";

/** A step of a verification or a repair ends after this many bytes or entries. */
const STEP_BYTES = MIB;
const STEP_ENTRIES = 1000;

/** Yields the number of bytes that each step has read. Returns a description of the damage, if there is any. */
export type Verification = AsyncGenerator<number, string | undefined>;

/**
 * Reads the files of a copy, and then its values.
 *
 * @param sequence the number of a write that has resolved
 */
export async function* verifyCopy(database: Database, sequence: number): Verification {
  try {
    yield* database.verifyFiles?.() ?? [];
  } catch (error) {
    if (!isDamage(error)) throw error;
    return error.message;
  }
  return yield* verifyValues(database, sequence);
}

/**
 * Compares the values of a copy with its note. Writes can continue, because a scan returns the state of one moment.
 *
 * @param sequence the number of a write that has resolved
 */
export async function* verifyValues(database: Database, sequence: number): Verification {
  let note: Note | undefined;
  let sum = 0;
  try {
    for await (const { entries, bytes } of inSteps(database)) {
      for (const [key, value] of entries) {
        const decoded = decodeValue(value);
        if (decoded === undefined) return `the value of ${JSON.stringify(key)} does not match its checksum`;
        if (key === NOTE_KEY) note = JSON.parse(decoded.toString()) as Note;
        else sum += entryChecksum(key, value);
      }
      yield bytes;
    }
  } catch (error) {
    return (error as Error).message;
  }
  if (note?.sum !== sum) return "its entries are not those that were written";
  return note.sequence < sequence ? "it has lost its last writes" : undefined;
}

/** Returns all entries of a copy, divided into steps. */
export async function* inSteps(database: Database): AsyncGenerator<{ entries: [string, Buffer][]; bytes: number }> {
  let entries: [string, Buffer][] = [];
  let bytes = 0;
  for await (const entry of database.entries("")) {
    entries.push(entry);
    bytes += entry[1].length;
    if (bytes < STEP_BYTES && entries.length < STEP_ENTRIES) continue;
    yield { entries, bytes };
    entries = [];
    bytes = 0;
  }
  if (entries.length > 0) yield { entries, bytes };
}
