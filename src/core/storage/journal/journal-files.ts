import { type Files, type OpenFile, syncFile, writeFully } from "../files.ts";
import { removeInSteps } from "../remove-in-steps.ts";
import { encodeFileHeader, JOURNAL_HEADER_BYTES } from "./journal-codec.ts";
import type { JournalEndsFile } from "./journal-ends.ts";
import { type JournalList, journalName } from "./journal-list.ts";

/** A file of the journal that is open for writing. */
export interface JournalFile {
  readonly number: number;
  readonly file: OpenFile;
  bytes: number;
}

interface JournalFilesOptions {
  readonly files: Files;
  readonly folder: string;
  /** The size at which a file is full, in bytes. */
  readonly fileBytes: number;
  readonly list: JournalList;
  readonly ends: JournalEndsFile;
  /** New journal files get higher numbers than this one. */
  readonly lastFile: number;
  /** The keys of the logs that need a file of a previous process, by file number. */
  readonly logsOf: ReadonlyMap<number, Set<string>>;
  /** Returns the highest number that a journal group may have had so far. */
  readonly group: () => number;
}

/** Creates the files of the journal, and removes those that no log needs. */
export class JournalFiles {
  readonly #options: JournalFilesOptions;
  #current: JournalFile | undefined;
  #next: Promise<JournalFile> | undefined;
  #lastFile: number;
  /** The number of the first file that this process creates. */
  readonly #firstOwn: number;
  /** The number of the oldest file that is kept even if no log needs it. */
  #firstKept: number;
  /** The keys of the logs that need a file, by file number. */
  readonly #neededBy: Map<number, Set<string>>;
  #removing: Promise<void> = Promise.resolve();
  #isRemovalDue = false;

  constructor(options: JournalFilesOptions) {
    const { list, lastFile, logsOf } = options;
    this.#options = options;
    this.#lastFile = lastFile;
    this.#firstOwn = lastFile + 1;
    this.#firstKept = lastFile + 1;
    this.#neededBy = new Map(list.files.map((file) => [file, logsOf.get(file) ?? new Set()]));
  }

  /** The file for the next journal group; undefined if the journal has no open file or the open file is full. */
  get writable(): JournalFile | undefined {
    return this.#current === undefined || this.#current.bytes >= this.#options.fileBytes ? undefined : this.#current;
  }

  /** Switches to the next file. Resolves with the number of the previous file, or 0 if there was none. */
  async advance(): Promise<number> {
    const former = this.#current;
    const next = this.#next ?? this.#create(former?.number ?? 0);
    this.#next = undefined;
    this.#current = await next;
    this.#firstKept = this.#current.number;
    former?.file.close().catch(() => undefined);
    this.#removeSoon();
    return former?.number ?? 0;
  }

  /**
   * Creates the next file when the current one is half full, so that appends rarely wait for its creation. Called after
   * each write of a journal group.
   */
  prepare(): void {
    if (this.#current === undefined || this.#current.bytes < this.#options.fileBytes / 2 || this.#next !== undefined)
      return;
    this.#next = this.#create(this.#current.number);
    // If the creation fails, `advance` reports the error.
    this.#next.catch(() => undefined);
  }

  /** Keeps a journal file until the log releases it, because the file contains unwritten entries of the log. */
  need(file: number, log: string): void {
    this.#neededBy.get(file)?.add(log);
  }

  /** Whether a file that this process created contains unwritten entries of the log. */
  isNeededBy(log: string): boolean {
    for (const [file, logs] of this.#neededBy) if (file >= this.#firstOwn && logs.has(log)) return true;
    return false;
  }

  /**
   * Marks all files as no longer needed by the log. Files before the current one are then removed if no log needs them.
   */
  release(log: string): void {
    for (const logs of this.#neededBy.values()) logs.delete(log);
    this.#removeSoon();
  }

  /** Closes the files and removes those that no log needs. */
  async close(): Promise<void> {
    const next = await this.#next?.catch(() => undefined);
    // Errors are ignored, because all acknowledged entries are already synced.
    for (const open of [this.#current, next]) await open?.file.close().catch(() => undefined);
    this.#firstKept = Number.POSITIVE_INFINITY;
    this.#removeSoon();
    await this.#removing;
  }

  /** Creates a file, syncs it and adds it to the list of journal files. From then on it belongs to the journal. */
  async #create(follows: number): Promise<JournalFile> {
    const { files, folder, list, group } = this.#options;
    this.#lastFile += 1;
    const number = this.#lastFile;
    const file = await files.open(`${folder}/${journalName(number)}`, "create");
    try {
      const header = encodeFileHeader({ number, follows });
      await new Promise<void>((resolve, reject) =>
        writeFully(file, [header], 0, (error) => (error === null ? resolve() : reject(error))),
      );
      await syncFile(file);
      await files.syncFolder(folder);
      this.#neededBy.set(number, new Set());
      await list.add(number, group());
    } catch (error) {
      await file.close().catch(() => undefined);
      throw error;
    }
    return { number, file, bytes: JOURNAL_HEADER_BYTES };
  }

  #removeSoon(): void {
    if (this.#isRemovalDue) return;
    this.#isRemovalDue = true;
    // Errors are ignored, because a later process removes the files that are left.
    this.#removing = this.#removing.then(() => this.#removeUnneeded()).catch(() => undefined);
  }

  async #removeUnneeded(): Promise<void> {
    this.#isRemovalDue = false;
    const { files, folder, list, ends, group } = this.#options;
    const unneeded = new Set(
      [...this.#neededBy]
        .filter(([number, logs]) => logs.size === 0 && number < this.#firstKept)
        .map(([number]) => number),
    );
    if (unneeded.size === 0) return;
    for (const number of unneeded) {
      this.#neededBy.delete(number);
      ends.forget(number);
    }
    await list.remove(unneeded, group());
    for (const number of unneeded) await removeInSteps(files, `${folder}/${journalName(number)}`);
  }
}
