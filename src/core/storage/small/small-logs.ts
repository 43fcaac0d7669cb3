import type { FileSystemSpace, Files, OpenFile, OpenMode } from "../files.ts";
import type { ReplicaStore } from "../replica-store.ts";
import type { SharedFolder } from "../shared-folder.ts";
import { imageOfPages } from "./folder-image.ts";
import { SmallFolder, type SmallFolderParts } from "./small-folder.ts";
import { SmallRoom } from "./small-room.ts";

/** The room that a new log needs for its checkpoint and its first entries, in bytes. */
const NEW_LOG_BYTES = 1_024;

interface SmallLogsOptions {
  /** The files of the disk. */
  readonly files: Files;
  /** The folder that contains a folder for each log. */
  readonly folder: string;
  readonly logsFolder: SharedFolder;
  readonly store: Pick<ReplicaStore, "logPages" | "hasLogPages" | "saveLogPages">;
  /** The size above which a log gets a folder on the disk, in bytes. */
  readonly logBytesMax: number;
}

/** Shows the folders of small logs, which are in the database, among the files of the disk. See `README.md`. */
export class SmallLogs implements Files {
  readonly #files: Files;
  readonly #path: string;
  readonly #store: SmallLogsOptions["store"];
  readonly #parts: SmallFolderParts;
  /** By path. */
  readonly #folders = new Map<string, SmallFolder>();

  constructor({ files, folder, logsFolder, store, logBytesMax }: SmallLogsOptions) {
    this.#files = files;
    this.#path = folder;
    this.#store = store;
    const room = new SmallRoom(logBytesMax);
    this.#parts = { files, logsFolder, store, room, onEnded: ({ path }) => this.#folders.delete(path) };
  }

  /** Returns the folder of a log if the log is small. Must be called before the files of that log are used. */
  async find(key: string): Promise<SmallFolder | undefined> {
    const known = this.#folders.get(this.#pathOf(key));
    if (known !== undefined || !this.#store.hasLogPages(key)) return known;
    const pages = (await this.#store.logPages(key)).get(key);
    // Another call may have read it meanwhile.
    return this.#folders.get(this.#pathOf(key)) ?? (pages && this.#add(key, imageOfPages(pages)));
  }

  /** Whether a log is small. */
  has(key: string): boolean {
    return this.#folders.has(this.#pathOf(key)) || this.#store.hasLogPages(key);
  }

  /** Frees the memory of a closed log. The next `find` reads it again. */
  async unload(key: string): Promise<void> {
    const folder = this.#folders.get(this.#pathOf(key));
    if (await folder?.release()) this.#folders.delete(this.#pathOf(key));
  }

  /** Creates an empty folder for a log that `find` has not found, unless the disk has one or there is no room. */
  async create(key: string): Promise<SmallFolder | undefined> {
    if (!this.#parts.room.holds(NEW_LOG_BYTES)) return undefined;
    return (await this.#files.list(this.#pathOf(key))) === undefined ? this.#add(key) : undefined;
  }

  open(path: string, mode: OpenMode): Promise<OpenFile> {
    return this.#atFile(
      path,
      (folder, name) => folder.open(name, mode),
      () => this.#files.open(path, mode),
    );
  }

  list(path: string): Promise<readonly string[] | undefined> {
    return this.#atFolder<readonly string[] | undefined>(
      path,
      (folder) => folder.names(),
      () => this.#files.list(path),
    );
  }

  size(path: string): Promise<number | undefined> {
    return this.#atFile(
      path,
      (folder, name) => folder.find(name)?.bytes.length,
      () => this.#files.size(path),
    );
  }

  readAll(path: string): Promise<Buffer | undefined> {
    return this.#atFile(
      path,
      (folder, name) => folder.find(name)?.bytes,
      () => this.#files.readAll(path),
    );
  }

  readSync(path: string, position: number, bytes: number): Buffer {
    const file = this.#folders.get(parentOf(path))?.get(nameOf(path));
    return file?.bytes.subarray(position, position + bytes) ?? this.#files.readSync(path, position, bytes);
  }

  makeFolder(path: string): Promise<void> {
    return this.#atFolder(
      path,
      () => undefined,
      () => this.#files.makeFolder(path),
    );
  }

  /** Only empties the folder of a small log. `SmallFolder.end` removes it. */
  removeFolder(path: string): Promise<void> {
    return this.#atFolder(
      path,
      (folder) => folder.clear(),
      () => this.#files.removeFolder(path),
    );
  }

  /** The files of a small log can be renamed only within their folder. */
  rename(from: string, to: string): Promise<void> {
    return this.#atFile(
      from,
      (folder, name) => folder.rename(name, nameOf(to)),
      () => this.#files.rename(from, to),
    );
  }

  remove(path: string): Promise<void> {
    return this.#atFile(
      path,
      (folder, name) => folder.remove(name),
      () => this.#files.remove(path),
    );
  }

  syncFolder(path: string): Promise<void> {
    return this.#atFolder(
      path,
      (folder) => folder.save(),
      () => this.#files.syncFolder(path),
    );
  }

  space(path: string): Promise<FileSystemSpace> {
    return this.#files.space(path);
  }

  #pathOf(key: string): string {
    return `${this.#path}/${key}`;
  }

  #add(key: string, image?: Buffer): SmallFolder {
    const folder = new SmallFolder(this.#parts, { key, path: this.#pathOf(key) }, image);
    this.#folders.set(folder.path, folder);
    return folder;
  }

  #atFile<T>(
    path: string,
    small: (folder: SmallFolder, name: string) => T | Promise<T>,
    onDisk: () => Promise<T>,
  ): Promise<T> {
    return this.#atFolder(parentOf(path), (folder) => small(folder, nameOf(path)), onDisk);
  }

  #atFolder<T>(path: string, small: (folder: SmallFolder) => T | Promise<T>, onDisk: () => Promise<T>): Promise<T> {
    const folder = this.#folders.get(path);
    if (folder === undefined) return onDisk();
    return folder.moving?.then(() => this.#atFolder(path, small, onDisk)) ?? new Promise((done) => done(small(folder)));
  }
}

const parentOf = (path: string): string => path.slice(0, path.lastIndexOf("/"));
const nameOf = (path: string): string => path.slice(path.lastIndexOf("/") + 1);
