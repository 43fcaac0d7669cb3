import type { Change } from "./database.ts";
import { encodeValue } from "./database-content.ts";

/** The key of the `Note` in each copy of the database. All other keys contain a slash. */
export const NOTE_KEY = "check";

/**
 * A note in each copy of the database. It shows later whether the copy is complete and up to date. Every write updates
 * the notes in both copies.
 */
export interface Note {
  /** The number of the last write. */
  readonly sequence: number;
  /** `DatabaseContent.sum` after the last write. */
  readonly sum: number;
  /**
   * The value of `Databases.openings` for the first copy, read after the last opening by a release later than 0.1.0. If
   * the value has risen since, release 0.1.0 may have opened the first copy and changed it. Release 0.1.0 knows neither
   * notes nor the second copy.
   *
   * In the note of the second copy, `opening` means that the first copy is being opened, and `lost` that the first copy
   * must not be used.
   */
  readonly openings: number | "opening" | "lost";
}

export const putNote = (note: Note): Change => ({
  type: "put",
  key: NOTE_KEY,
  value: encodeValue(Buffer.from(JSON.stringify(note))),
});
