/**
 * Opens the two copies of a database, chooses the copy with the last written values, and restores the other copy from
 * it.
 */
import { assert } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import { MIB } from "../../../base/limits.ts";
import { type Change, type Database, type Databases, isDamage } from "./database.ts";
import { DatabaseContent, decodeValue, entryChecksum } from "./database-content.ts";
import { MirroredDatabase } from "./mirrored-database.ts";
import { NOTE_KEY, type Note, putNote } from "./note.ts";

/** The state of one copy of the database, found by reading all of it. */
export interface Finding {
  /** Whether the database can be opened and read to its end. */
  readonly isReadable: boolean;
  /** Whether every value matches its checksum, and all values together match the note. */
  readonly isWhole: boolean;
  readonly note: Note | undefined;
}

/**
 * Chooses the copy with the last written values, but never one that cannot be read. Release 0.1.0 uses only the first
 * copy and writes no notes.
 *
 * | First copy | Second copy | Choice |
 * | --- | --- | --- |
 * | whole | whole | the copy with the later write, because a process may end when only one copy has it |
 * | whole | not whole | the first |
 * | not whole | whole | the second; the first if release 0.1.0 was the last to open it; neither if that is uncertain |
 * | not whole | not whole | the first if it has no note or if release 0.1.0 was the last to open it; otherwise neither |
 *
 * @param openings `Databases.openings` of the first copy, before this process opened it
 * @returns undefined if neither copy can be trusted
 */
export function rightCopy(first: Finding, second: Finding, openings: number): "first" | "second" | undefined {
  if (first.isWhole && second.isWhole)
    return (second.note?.sequence ?? 0) > (first.note?.sequence ?? 0) ? "second" : "first";
  if (first.isWhole) return "first";
  const known = (second.isWhole ? second.note : first.note)?.openings;
  if (known === undefined || (typeof known === "number" && openings > known))
    return first.isReadable ? "first" : undefined;
  // "opening": a process ended while it opened the first copy, and release 0.1.0 may have used that copy since.
  return second.isWhole && known !== "opening" ? "second" : undefined;
}

interface Copy extends Finding {
  readonly folder: string;
  /** Undefined if the database cannot be opened. */
  readonly database: Database | undefined;
  readonly content: DatabaseContent;
}

/**
 * Opens the database in `folder` and its second copy in a folder beside it.
 *
 * @param onDamaged called with a message to log when a copy is damaged
 * @throws QuireError DATA_FOLDER_IN_USE, or LOG_CORRUPT if neither copy can be trusted
 */
export async function openMirrored(
  databases: Databases,
  folder: string,
  onDamaged: (what: string) => void,
): Promise<MirroredDatabase> {
  const open: Database[] = [];
  const tracked: Databases = {
    ...databases,
    open: async (path) => {
      const database = await databases.open(path);
      open.push(database);
      return database;
    },
  };
  try {
    // Every release after 0.1.0 opens the second copy first. The lock of that copy therefore protects both copies.
    const second = await openCopy(tracked, `${folder}-copy`);
    const openings = await databases.openings(folder);
    const first = await openFirst(tracked, folder, second, openings);
    const right = rightCopy(first, second, openings);
    if (right === undefined) {
      // If this fails too, the error about the two copies is still the one that names the remedy.
      await keepRefused(first, await databases.openings(folder)).catch(() => undefined);
      throw neitherTrusted(folder);
    }
    if (right === "second") await noteOpenings(second, first.isWhole ? await databases.openings(folder) : "lost");
    const [source, target] = right === "first" ? [first, second] : [second, first];
    // A crash can leave a copy one write behind, but not more.
    const hasLostWrites = (target.note?.sequence ?? 0) < (source.note?.sequence ?? 0) - 1;
    if (source.isWhole && (!target.isWhole || hasLostWrites))
      onDamaged(
        `the database in ${target.folder} is missing, incomplete or damaged; it is restored from its other copy`,
      );
    const restored = await restore(tracked, source, target);
    const copies = right === "first" ? ([opened(source), restored] as const) : ([restored, opened(source)] as const);
    const note: Note = {
      sequence: Math.max(first.note?.sequence ?? 0, second.note?.sequence ?? 0),
      sum: source.content.sum,
      openings: await databases.openings(folder),
    };
    // The first copy gets the new note first. If only the second copy had it, the next process could take the first one
    // for damaged and replace it. If that process ended too early, release 0.1.0 would not find its data.
    for (const copy of copies) await copy.batch([putNote(note)], { sync: true });
    return new MirroredDatabase({
      databases,
      copies: [
        { folder: first.folder, database: copies[0] },
        { folder: second.folder, database: copies[1] },
      ],
      content: source.content,
      note,
      onDamaged,
    });
  } catch (error) {
    await Promise.all(open.map((database) => database.close()));
    throw error;
  }
}

/**
 * Opens the first copy. If the second copy is up to date, its note is `opening` in the meantime. If this process ends
 * before the first copy is open, the next process then knows that the state of the first copy is uncertain.
 */
async function openFirst(databases: Databases, folder: string, second: Copy, openings: number): Promise<Copy> {
  if (!second.isWhole || second.note?.openings !== openings) return openCopy(databases, folder);
  await noteOpenings(second, "opening");
  try {
    return await openCopy(databases, folder, async () => noteOpenings(second, await databases.openings(folder)));
  } catch (error) {
    // The first copy may be open in a process of release 0.1.0, which may still change it. The note of the second copy
    // gets its former number back, so that the next process notices that release 0.1.0 has opened the first copy.
    await noteOpenings(second, openings).catch(() => undefined);
    throw error;
  }
}

/**
 * @param onOpened called after the database is opened or found damaged; the content of the database is read after the
 *   promise of `onOpened` has resolved
 */
async function openCopy(databases: Databases, folder: string, onOpened?: () => Promise<void>): Promise<Copy> {
  const database = await databases.open(folder).catch((error: unknown) => {
    if (isDamage(error)) return undefined;
    throw error;
  });
  await onOpened?.();
  const content = new DatabaseContent();
  let note: Note | undefined;
  let areValuesRight = true;
  try {
    for await (const [key, value] of database?.entries("") ?? []) {
      const bytes = decodeValue(value);
      if (bytes === undefined) areValuesRight = false;
      if (key !== NOTE_KEY) content.set(key, entryChecksum(key, value), value.length);
      else if (bytes !== undefined) note = JSON.parse(bytes.toString()) as Note;
    }
  } catch {
    return { folder, database, content, note: undefined, isReadable: false, isWhole: false };
  }
  return {
    folder,
    database,
    content,
    note,
    isReadable: database !== undefined,
    isWhole: areValuesRight && note?.sum === content.sum,
  };
}

/** Writes the state of the first copy to the note of the second one. Resolves when the note is on disk. */
async function noteOpenings({ database, note, content }: Copy, openings: Note["openings"]): Promise<void> {
  await database?.batch([putNote({ sequence: note?.sequence ?? 0, sum: content.sum, openings })], { sync: true });
}

/**
 * Notes in the damaged first copy that this process has opened it. Otherwise, the next process would take this opening
 * for one by release 0.1.0, and would trust the copy. The checksum in the note stays as it is, so the copy still counts
 * as damaged.
 */
async function keepRefused({ database, note }: Copy, openings: number): Promise<void> {
  if (note !== undefined) await database?.batch([putNote({ ...note, openings })], { sync: true });
}

/** Copies the content of `source` to `target`. A damaged target is replaced by a new database. */
async function restore(databases: Databases, source: Copy, target: Copy): Promise<Database> {
  const isSame = target.note?.sequence === source.note?.sequence && target.content.sum === source.content.sum;
  if (source.isWhole && target.isWhole && isSame) return opened(target);
  if (target.isWhole) return copyEntries(source, opened(target), target.content);
  await target.database?.close();
  await databases.remove(target.folder);
  return copyEntries(source, await databases.open(target.folder), new DatabaseContent());
}

async function copyEntries(source: Copy, target: Database, present: DatabaseContent): Promise<Database> {
  let changes: Change[] = [...present.keys()]
    .filter((key) => source.content.checksumOf(key) === undefined)
    .map((key) => ({ type: "del", key }));
  let bytes = 0;
  const differs = (key: string): boolean => source.content.checksumOf(key) !== present.checksumOf(key);
  const entries = [...source.content.keys()].some(differs) ? opened(source).entries("") : [];
  for await (const [key, value] of entries) {
    if (key === NOTE_KEY || !differs(key)) continue;
    changes.push({ type: "put", key, value });
    bytes += value.length;
    if (bytes < BATCH_BYTES) continue;
    await target.batch(changes, { sync: true });
    [changes, bytes] = [[], 0];
  }
  if (changes.length > 0) await target.batch(changes, { sync: true });
  return target;
}

const BATCH_BYTES = MIB;

function opened({ database }: Copy): Database {
  assert(database !== undefined, "only a copy that could be opened is trusted");
  return database;
}

const neitherTrusted = (folder: string): QuireError =>
  new QuireError(
    "LOG_CORRUPT",
    `the database in ${folder} is damaged, and its copy is damaged or may be outdated; ` +
      "remove this broker's data folder and restart the broker, which then gets its data from the other brokers",
    { details: { folder } },
  );
