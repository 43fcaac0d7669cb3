import type { Below } from "./inode.ts";
import { Inode } from "./inode.ts";

export type Entry = Inode | Folder;

/**
 * The names in a folder as processes see them, and the entries on the platter of those that changed since the last
 * sync.
 */
export class Folder {
  readonly #shown = new Map<string, Entry>();
  /**
   * The names that a sync would write, with their entries on the platter. Undefined: the platter does not have the
   * name.
   */
  readonly #former = new Map<string, Entry | undefined>();
  /** The same for names that memory takes for clean, after a failed sync. */
  readonly #strayed = new Map<string, Entry | undefined>();

  get(name: string): Entry | undefined {
    return this.#shown.get(name);
  }

  /** In the order of creation. */
  names(): string[] {
    return [...this.#shown.keys()];
  }

  entries(): readonly Entry[] {
    return [...this.#shown.values()];
  }

  put(name: string, entry: Entry): void {
    this.#remember(name);
    this.#shown.set(name, entry);
  }

  remove(name: string): void {
    if (!this.#shown.has(name)) return;
    this.#remember(name);
    this.#shown.delete(name);
  }

  /** Removes the name from memory and from the platter. */
  lose(name: string): void {
    this.#shown.delete(name);
    this.#former.delete(name);
    this.#strayed.delete(name);
  }

  sync(): void {
    for (const name of this.#former.keys()) this.#strayed.delete(name);
    this.#former.clear();
  }

  /** Ends a failed sync: memory takes the changed names for clean, and the platter does not have them. */
  failSync(): void {
    for (const [name, entry] of this.#former) if (!this.#strayed.has(name)) this.#strayed.set(name, entry);
    this.#former.clear();
  }

  /** Whether the name has its entry after any power cut. */
  isDurable(name: string): boolean {
    return this.#shown.has(name) && !this.#former.has(name) && !this.#strayed.has(name);
  }

  /** Returns the names after a power cut, with any subset of the unsynced changes. */
  survivors(below: Below): [string, Entry][] {
    const found = new Map(this.#shown);
    for (const name of new Set([...this.#former.keys(), ...this.#strayed.keys()])) {
      if (this.#former.has(name) && below(2) === 0) continue;
      const entry = this.#strayed.has(name) ? this.#strayed.get(name) : this.#former.get(name);
      if (entry === undefined) found.delete(name);
      else found.set(name, entry);
    }
    return [...found];
  }

  /** Returns all entries in memory and on the platter, once for each of their names. */
  known(): [string, Entry][] {
    const found: readonly [string, Entry | undefined][] = [...this.#shown, ...this.#former, ...this.#strayed];
    return found.filter((named): named is [string, Entry] => named[1] !== undefined);
  }

  /** Returns a folder with the same names and unsynced changes. `copy` returns the copy of an entry. */
  clone(copy: (entry: Entry) => Entry): Folder {
    const clone = new Folder();
    for (const [name, entry] of this.#shown) clone.#shown.set(name, copy(entry));
    for (const [name, entry] of this.#former) clone.#former.set(name, entry && copy(entry));
    for (const [name, entry] of this.#strayed) clone.#strayed.set(name, entry && copy(entry));
    return clone;
  }

  #remember(name: string): void {
    if (!this.#former.has(name)) this.#former.set(name, this.#shown.get(name));
  }
}

/**
 * Returns a folder with everything below it as a power cut leaves it. A renamed entry has either its former name or its
 * new one, never both and never none, because file systems write a rename atomically.
 */
export function crashFolder(root: Folder, below: Below): Folder {
  return new FolderCrash(root, below).run();
}

class FolderCrash {
  readonly #root: Folder;
  readonly #below: Below;
  /** The place of each entry in memory. */
  readonly #shownAt = new Map<Entry, { readonly folder: Folder; readonly name: string }>();
  readonly #after = new Map<Entry, Entry>();
  readonly #placed = new Map<Entry, { readonly folder: Folder; readonly name: string }>();

  constructor(root: Folder, below: Below) {
    this.#root = root;
    this.#below = below;
  }

  run(): Folder {
    this.#find(this.#root);
    const after = this.#crashed(this.#root) as Folder;
    this.#placeRenamed(this.#root, new Set());
    return after;
  }

  #find(folder: Folder): void {
    for (const name of folder.names()) {
      const entry = folder.get(name);
      if (entry === undefined) continue;
      this.#shownAt.set(entry, { folder, name });
      if (entry instanceof Folder) this.#find(entry);
    }
  }

  #crashed(entry: Entry): Entry {
    const known = this.#after.get(entry);
    if (known !== undefined) return known;
    if (entry instanceof Inode) {
      const inode = entry.crash(this.#below);
      this.#after.set(entry, inode);
      return inode;
    }
    const after = new Folder();
    this.#after.set(entry, after);
    for (const [name, child] of entry.survivors(this.#below)) this.#place(child, entry, name);
    after.sync();
    return after;
  }

  /**
   * Gives an entry its name after the power cut. If both its former and its new name have survived, it keeps the new
   * one.
   */
  #place(entry: Entry, folder: Folder, name: string): void {
    const other = this.#placed.get(entry);
    const shown = this.#shownAt.get(entry);
    if (other !== undefined && !(shown?.folder === folder && shown.name === name)) return;
    if (other !== undefined) this.#afterOf(other.folder)?.lose(other.name);
    this.#placed.set(entry, { folder, name });
    const after = this.#crashed(entry);
    this.#afterOf(folder)?.put(name, after);
    this.#afterOf(folder)?.sync();
  }

  #afterOf(folder: Folder): Folder | undefined {
    const after = this.#after.get(folder);
    return after instanceof Folder ? after : undefined;
  }

  /** Gives a renamed entry its former name, if neither name has survived. */
  #placeRenamed(folder: Folder, seen: Set<Folder>): void {
    if (seen.has(folder)) return;
    seen.add(folder);
    for (const [name, entry] of folder.known()) {
      const shown = this.#shownAt.get(entry);
      const isRenamed = shown !== undefined && (shown.folder !== folder || shown.name !== name);
      const after = this.#afterOf(folder);
      if (isRenamed && !this.#placed.has(entry) && after !== undefined && after.get(name) === undefined)
        this.#place(entry, folder, name);
      if (entry instanceof Folder) this.#placeRenamed(entry, seen);
    }
  }
}
