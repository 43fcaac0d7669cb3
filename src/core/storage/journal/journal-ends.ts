import { crc32 } from "../../../base/algorithms/crc32.ts";
import { readInt64, writeInt64 } from "../../../base/algorithms/int64.ts";
import type { Clock } from "../../../base/ports.ts";
import type { Files, OpenFile } from "../files.ts";
import { NoteFile } from "../note-file.ts";

/**
 * The name of the file in the journal's folder that contains the end of each journal file. Release 0.1.0 does not know
 * this file and removes it. Outdated ends are therefore never applied to journal files that release 0.1.0 has written.
 */
export const JOURNAL_ENDS_NAME = "ends";
const HEADER_BYTES = 8;
const END_BYTES = 16;

/** The number of the last synced journal group in each journal file, by file number. */
export type JournalEnds = ReadonlyMap<number, number>;

/**
 * Saves the end of each journal file, so that recovery can detect a file that was cut off. If a file was cut off, any
 * log may have lost entries, because it is unknown which logs had entries in the missing journal groups. `NoteFile`
 * explains when a saved end may be outdated.
 */
export class JournalEndsFile {
  readonly #notes: NoteFile;
  readonly #ends: Map<number, number>;

  private constructor(file: OpenFile, clock: Clock, ends: JournalEnds) {
    this.#ends = new Map(ends);
    this.#notes = new NoteFile(file, clock, () => [{ bytes: encode(this.#ends), position: 0 }]);
  }

  /** @param ends the saved ends of the remaining journal files */
  static async open(files: Files, clock: Clock, folder: string, ends: JournalEnds): Promise<JournalEndsFile> {
    const path = `${folder}/${JOURNAL_ENDS_NAME}`;
    const exists = (await files.size(path)) !== undefined;
    return new JournalEndsFile(await files.open(path, exists ? "write" : "create"), clock, ends);
  }

  /**
   * Sets the end of a journal file to the number of its last synced journal group. Does not wait until the end is
   * written.
   */
  note(file: number, group: number): void {
    this.#ends.set(file, group);
    this.#notes.changed();
  }

  /** Forgets the end of a journal file. Called when the file is removed. */
  forget(file: number): void {
    this.#ends.delete(file);
  }

  /** Writes the ends of all journal files and closes the file that contains them. */
  async close(): Promise<void> {
    await this.#notes.close();
  }
}

/** Returns the saved ends of the journal files; empty if they are missing or damaged. */
export async function readJournalEnds(files: Files, folder: string): Promise<JournalEnds> {
  const bytes = (await files.readAll(`${folder}/${JOURNAL_ENDS_NAME}`).catch(() => undefined)) ?? Buffer.alloc(0);
  const end = bytes.length < HEADER_BYTES ? Number.POSITIVE_INFINITY : HEADER_BYTES + bytes.readUInt32LE(4) * END_BYTES;
  const ends = new Map<number, number>();
  if (end > bytes.length || bytes.readUInt32LE(0) !== crc32(bytes.subarray(4, end))) return ends;
  for (let at = HEADER_BYTES; at < end; at += END_BYTES) ends.set(readInt64(bytes, at), readInt64(bytes, at + 8));
  return ends;
}

/**
 * Encodes the ends: a CRC-32 of the other fields, the count of journal files, then the number of each file and of its
 * last synced journal group. On disk, bytes of an earlier, longer version may follow.
 */
function encode(ends: JournalEnds): Buffer {
  const bytes = Buffer.allocUnsafe(HEADER_BYTES + ends.size * END_BYTES);
  bytes.writeUInt32LE(ends.size, 4);
  let at = HEADER_BYTES;
  for (const [file, group] of ends) {
    writeInt64(bytes, at, file);
    writeInt64(bytes, at + 8, group);
    at += END_BYTES;
  }
  bytes.writeUInt32LE(crc32(bytes.subarray(4)), 0);
  return bytes;
}
