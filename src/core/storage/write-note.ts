import type { Clock } from "../../base/ports.ts";
import { decodeCheckedJson, encodeCheckedJson } from "./checked-json.ts";
import type { Files } from "./files.ts";
import { NoteFile } from "./note-file.ts";
import type { ReplicaStore } from "./replica-store.ts";

interface WriteNoteOptions {
  readonly files: Files;
  readonly clock: Clock;
  readonly folder: string;
  readonly incarnation: string;
  readonly store: Pick<ReplicaStore, "lastWrite" | "watchWrites">;
}

/** The number has a fixed width, so that each note covers the one before it. */
interface Noted {
  readonly incarnation: string;
  readonly lastWrite: string;
}

const NAME = "last-write";
const DIGITS = 16;

/**
 * Returns how many of its synced writes the database has lost, according to the file `last-write`. Both copies of the
 * database can fall back to the same older state, for example without their `*.log` files, and then look intact.
 */
export async function countLostWrites({ files, folder, incarnation, store }: WriteNoteOptions): Promise<number> {
  const bytes = await files.readAll(`${folder}/${NAME}`).catch(() => undefined);
  const noted = bytes && (decodeCheckedJson(bytes) as Noted | undefined);
  return noted?.incarnation === incarnation ? Math.max(0, Number(noted.lastWrite) - store.lastWrite()) : 0;
}

/**
 * Keeps the number of the database's last write in the file `last-write`, until the result is closed. Resolves with
 * undefined after a disk error, because other brokers notice such a loss too.
 */
export async function noteWrites(options: WriteNoteOptions): Promise<NoteFile | undefined> {
  const { files, clock, folder, incarnation, store } = options;
  const path = `${folder}/${NAME}`;
  try {
    const file = await files.open(path, (await files.size(path)) === undefined ? "create" : "write");
    const note = new NoteFile(file, clock, () => {
      const noted: Noted = { incarnation, lastWrite: String(store.lastWrite()).padStart(DIGITS, "0") };
      return [{ bytes: encodeCheckedJson(noted), position: 0 }];
    });
    store.watchWrites(() => note.changed());
    return note;
  } catch {
    return undefined;
  }
}
