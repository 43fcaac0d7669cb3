import { type Files, type OpenFile, type OpenMode, writeFile } from "../files.ts";
import type { ReplicaStore } from "../replica-store.ts";
import type { SharedFolder } from "../shared-folder.ts";
import { changedPages, decodeImage, encodeImage } from "./folder-image.ts";
import { OpenSmallFile, type SmallFile } from "./open-small-file.ts";
import type { SmallRoom } from "./small-room.ts";

const NO_BYTES = Buffer.alloc(0);

/** The parts that all small folders of a broker share. */
export interface SmallFolderParts {
  /** The files of the disk. */
  readonly files: Files;
  readonly logsFolder: SharedFolder;
  readonly store: Pick<ReplicaStore, "saveLogPages">;
  readonly room: SmallRoom;
  /** Called when the database no longer has the folder. */
  readonly onEnded: (folder: SmallFolder) => void;
}

/**
 * The folder of a small log. Its files are in memory, and a sync saves all of them in one atomic write of the database.
 * The next process thus finds the folder as it was at one moment, at or after the last sync. Callers must not use the
 * folder while it is `moving`.
 */
export class SmallFolder {
  readonly path: string;
  readonly #key: string;
  readonly #parts: SmallFolderParts;
  readonly #files = new Map<string, SmallFile>();
  #opened: OpenSmallFile[] = [];
  #bytes = 0;
  /** The image that the database has when `#saved` resolves. */
  #image: Buffer;
  /**
   * After a failed write, the content of the database is unknown, so all later writes and moves fail too. The pages may
   * be gone, and a second move would remove the only copy.
   */
  #saved = Promise.resolve();
  #isChanged = false;
  #isEnded = false;
  #move: Promise<void> | undefined;

  constructor(parts: SmallFolderParts, { key, path }: { key: string; path: string }, image: Buffer = NO_BYTES) {
    this.#parts = parts;
    this.#key = key;
    this.path = path;
    this.#image = image;
    for (const [name, bytes] of decodeImage(image)) {
      this.#files.set(name, { name, bytes, isSaved: true });
      this.#grow(bytes.length);
    }
  }

  /** Resolves when the current move has ended, successfully or not; undefined if there is none. */
  get moving(): Promise<void> | undefined {
    return this.#move?.catch(() => undefined);
  }

  get isSmall(): boolean {
    return !this.#isEnded;
  }

  /** Whether the log is small, and stays so with this many more bytes. */
  holds(moreBytes: number): boolean {
    return !this.#isEnded && this.#parts.room.holds(this.#bytes + moreBytes);
  }

  names(): string[] {
    return [...this.#files.keys()];
  }

  find(name: string): SmallFile | undefined {
    return this.#files.get(name);
  }

  /** @throws Error ENOENT */
  get(name: string): SmallFile {
    const file = this.#files.get(name);
    if (file === undefined) throw this.#error("ENOENT", name);
    return file;
  }

  open(name: string, mode: OpenMode): OpenFile {
    if (mode === "create" && this.#files.has(name)) throw this.#error("EEXIST", name);
    const isEmptied = mode === "create" || mode === "replace";
    if (isEmptied && !this.#files.has(name)) this.#files.set(name, { name, bytes: NO_BYTES, isSaved: false });
    const file = this.get(name);
    if (isEmptied) this.setBytes(file, NO_BYTES);
    const opened = new OpenSmallFile(this, file, mode === "read" ? "read" : "write");
    this.#opened = [...this.#opened, opened];
    return opened;
  }

  closed(opened: OpenSmallFile): void {
    this.#opened = this.#opened.filter((other) => other !== opened);
  }

  setBytes(file: SmallFile, bytes: Buffer): void {
    if (file.name !== undefined) {
      this.#grow(bytes.length - file.bytes.length);
      this.#isChanged = true;
    }
    file.bytes = bytes;
  }

  rename(from: string, to: string): void {
    const file = this.get(from);
    this.#unlink(to);
    this.#files.delete(from);
    this.#files.set(to, file);
    file.name = to;
    this.#isChanged = true;
  }

  /** Saves the removal, because an idle log would otherwise keep expired records in the database. */
  async remove(name: string): Promise<void> {
    if (this.#unlink(name)?.isSaved) await this.save();
  }

  clear(): void {
    for (const name of this.names()) this.#unlink(name);
  }

  /** Gives up the room of a folder that is saved and unused. Returns false if it is not. It must not be used after. */
  async release(): Promise<boolean> {
    await this.#saved;
    if (this.#isChanged || this.#isEnded || this.#move !== undefined || this.#opened.length > 0) return false;
    this.#grow(-this.#bytes);
    return true;
  }

  /** Resolves when the present files are on disk. */
  save(): Promise<void> {
    if (!this.#isChanged || this.#isEnded) return this.#saved;
    this.#isChanged = false;
    const image = encodeImage(Array.from(this.#files, ([name, { bytes }]) => [name, bytes]));
    for (const [name, bytes] of decodeImage(image)) Object.assign(this.get(name), { bytes, isSaved: true });
    return this.#saveImage(image);
  }

  /**
   * Moves the log from the database into a new folder on the disk. The copy in the database is removed only after the
   * folder and its files are synced. Open files then use the folder. Idempotent, and may be repeated after a rejection.
   */
  moveOut(): Promise<void> {
    // If an earlier move failed in `end`, the folder on the disk may be the only copy.
    if (this.#isEnded) return this.#move ?? this.#saved;
    this.#move ??= this.#moveOut().finally(() => {
      this.#move = undefined;
    });
    return this.#move;
  }

  /** Removes the folder from the database. A folder on the disk counts from then on. */
  async end(): Promise<void> {
    // A later save would bring the pages back.
    this.#isEnded = true;
    await this.#saveImage(NO_BYTES);
    this.clear();
    this.#parts.onEnded(this);
  }

  async #moveOut(): Promise<void> {
    const { files, logsFolder } = this.#parts;
    await this.#saved;
    await logsFolder.change(async () => {
      await files.removeFolder(this.path);
      await files.makeFolder(this.path);
    });
    for (const [name, { bytes }] of this.#files) await writeFile(files, `${this.path}/${name}`, bytes, { sync: true });
    await files.syncFolder(this.path);
    const reopened = new Map<OpenSmallFile, OpenFile>();
    try {
      for (const opened of this.#opened) {
        const { name } = opened.file;
        if (name !== undefined) reopened.set(opened, await files.open(`${this.path}/${name}`, opened.mode));
      }
      await this.end();
    } catch (error) {
      for (const file of reopened.values()) await file.close().catch(() => undefined);
      throw error;
    }
    for (const [opened, file] of reopened) opened.continueIn(file);
  }

  #saveImage(image: Buffer): Promise<void> {
    const changes = changedPages({ from: this.#image, to: image });
    this.#image = image;
    if (changes.length > 0) this.#saved = this.#saved.then(() => this.#parts.store.saveLogPages(this.#key, changes));
    return this.#saved;
  }

  #unlink(name: string): SmallFile | undefined {
    const file = this.#files.get(name);
    if (file === undefined) return undefined;
    this.#files.delete(name);
    this.#grow(-file.bytes.length);
    this.#isChanged = true;
    file.name = undefined;
    return file;
  }

  #grow(bytes: number): void {
    this.#bytes += bytes;
    this.#parts.room.usedBytes += bytes;
  }

  #error(code: string, name: string): Error {
    return Object.assign(new Error(`${code}: ${this.path}/${name}, in the database`), { code });
  }
}
