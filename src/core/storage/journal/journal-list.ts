import type { ReplicaStore } from "../replica-store.ts";

const KEY = "journal";

interface Saved {
  readonly files: readonly number[];
  readonly group: number;
  /** See `JournalList.lastFile`. Missing if release 0.1.0 saved the list. */
  readonly lastFile?: number;
}

/**
 * The list of the journal's files, saved in the broker's database. A listed file that is missing on disk counts as
 * damage. A file that is not listed does not belong to the journal.
 */
export class JournalList {
  readonly #store: Pick<ReplicaStore, "put">;
  #files: readonly number[];
  #group: number;
  #lastFile: number;

  private constructor(store: Pick<ReplicaStore, "put">, { files, group, lastFile = 0 }: Saved) {
    this.#store = store;
    this.#files = files;
    this.#group = group;
    this.#lastFile = Math.max(lastFile, ...files);
  }

  static async load(store: Pick<ReplicaStore, "get" | "put">): Promise<JournalList> {
    const saved = await store.get(KEY);
    return new JournalList(
      store,
      saved === undefined ? { files: [], group: 0 } : (JSON.parse(saved.toString()) as Saved),
    );
  }

  /** The numbers of the files, ascending. */
  get files(): readonly number[] {
    return this.#files;
  }

  /** The highest number that a journal group may have had when the list was last saved. */
  get group(): number {
    return this.#group;
  }

  /**
   * The highest number that a listed file ever had. The numbers of listed files are never reused. Otherwise, the saved
   * end of a removed file (`journal-ends.ts`) could be applied to a new file.
   */
  get lastFile(): number {
    return this.#lastFile;
  }

  /** Adds a file. Resolves when the new list is on disk. */
  async add(file: number, group: number): Promise<void> {
    await this.#save([...this.#files, file], group);
  }

  /** Removes files from the list. Resolves when the new list is on disk. */
  async remove(files: ReadonlySet<number>, group: number): Promise<void> {
    await this.#save(
      this.#files.filter((file) => !files.has(file)),
      group,
    );
  }

  async #save(files: readonly number[], group: number): Promise<void> {
    this.#files = files;
    this.#group = group;
    this.#lastFile = Math.max(this.#lastFile, ...files);
    await this.#store.put(KEY, Buffer.from(JSON.stringify({ files, group, lastFile: this.#lastFile } satisfies Saved)));
  }
}

const DIGITS = 20;

export const journalName = (file: number): string => `${String(file).padStart(DIGITS, "0")}.journal`;

/** Returns the number of the journal file with this name; 0 for any other name. */
export const journalNumber = (name: string): number => (name.endsWith(".journal") ? Number.parseInt(name, 10) || 0 : 0);
