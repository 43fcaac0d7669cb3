import { crashFolder, type Entry, Folder } from "./folder.ts";
import { type Below, Inode, type Layer } from "./inode.ts";

/** A fault of a simulated disk: a call fails with this code, a write after `writtenBytes`. */
export interface Fault {
  readonly code: "EIO" | "ENOSPC";
  readonly writtenBytes?: number;
}

export const failure = (code: string, path: string): Error =>
  Object.assign(new Error(`${code}: simulated, ${path}`), { code });

export interface DiskOptions {
  /** The unit that a power cut keeps or loses as a whole: 512 or 4096. */
  readonly sectorBytes: number;
  /** The total size of all files. */
  readonly capacityBytes: number;
}

/**
 * A file system in memory, with the contents that processes see and those on the platter. A power cut keeps everything
 * synced and any subset of the rest: sectors, lengths, and names in folders, each independently. All calls take effect
 * at once; the caller decides when that is.
 */
export class DiskImage {
  readonly sectorBytes: number;
  capacityBytes: number;
  /**
   * Called before a sync succeeds. To simulate a faulty disk, it may return a function that misplaces sectors after the
   * sync.
   */
  misplaceSectors: ((inode: Inode, layer: Layer) => (() => void) | undefined) | undefined;
  /** Whether a sector reaches the platter in a failed sync. */
  isWrittenAnyway: (sector: number) => boolean = () => false;
  #root = new Folder();
  #usedBytes = 0;

  constructor({ sectorBytes, capacityBytes }: DiskOptions) {
    this.sectorBytes = sectorBytes;
    this.capacityBytes = capacityBytes;
  }

  get freeBytes(): number {
    return Math.max(0, this.capacityBytes - this.#usedBytes);
  }

  file(path: string): Inode | undefined {
    const entry = this.#find(path);
    return entry instanceof Inode ? entry : undefined;
  }

  /** Whether the file has its path after any power cut. */
  isNamed(path: string): boolean {
    let folder: Entry | undefined = this.#root;
    for (const name of partsOf(path)) {
      if (!(folder instanceof Folder && folder.isDurable(name))) return false;
      folder = folder.get(name);
    }
    return folder instanceof Inode;
  }

  existingFile(path: string): Inode {
    const inode = this.file(path);
    if (inode === undefined) throw failure("ENOENT", path);
    return inode;
  }

  createFile(path: string): Inode {
    const [folder, name] = this.#parent(path);
    if (folder.get(name) !== undefined) throw failure("EEXIST", path);
    if (this.freeBytes === 0) throw failure("ENOSPC", path);
    const inode = new Inode(this.sectorBytes);
    folder.put(name, inode);
    return inode;
  }

  /** The paths of all files that processes see, sorted. */
  paths(): string[] {
    const found: string[] = [];
    const visit = (folder: Folder, path: string): void => {
      for (const name of folder.names()) {
        const entry = folder.get(name);
        if (entry instanceof Folder) visit(entry, `${path}/${name}`);
        else found.push(`${path}/${name}`);
      }
    };
    visit(this.#root, "");
    return found.sort();
  }

  /** The names in a folder; undefined when it does not exist. */
  list(path: string): string[] | undefined {
    const folder = this.#find(path);
    return folder instanceof Folder ? folder.names() : undefined;
  }

  /** Writes as many bytes as fit on the disk and returns their number. @throws ENOSPC when the disk is full */
  write(inode: Inode, chunks: readonly Buffer[], position: number, path: string): number {
    const before = inode.length;
    const limit = before + this.freeBytes;
    let at = position;
    for (const chunk of chunks) {
      const part = at + chunk.length <= limit ? chunk : chunk.subarray(0, Math.max(0, limit - at));
      if (part.length > 0) inode.write(part, at);
      at += part.length;
      if (part.length < chunk.length) break;
    }
    this.#usedBytes += inode.length - before;
    if (at === position && chunks.some(({ length }) => length > 0)) throw failure("ENOSPC", path);
    return at - position;
  }

  truncate(inode: Inode, length: number): void {
    this.#usedBytes += length - inode.length;
    inode.truncate(length);
  }

  sync(inode: Inode, layer: Layer): void {
    const stray = this.misplaceSectors?.(inode, layer);
    inode.endSync(layer);
    stray?.();
  }

  failSync(inode: Inode, layer: Layer): void {
    inode.failSync(layer, this.isWrittenAnyway);
  }

  makeFolder(path: string): void {
    let folder = this.#root;
    for (const name of partsOf(path)) {
      const entry = folder.get(name) ?? new Folder();
      if (entry instanceof Inode) throw failure("ENOTDIR", path);
      if (folder.get(name) === undefined) folder.put(name, entry);
      folder = entry;
    }
  }

  /** Creates a folder that survives a power cut. */
  makeLastingFolder(path: string): void {
    this.makeFolder(path);
    let folder = this.#root;
    for (const name of partsOf(path)) {
      folder.sync();
      const next = folder.get(name);
      if (next instanceof Folder) folder = next;
    }
  }

  removeFolder(path: string): void {
    const entry = this.#find(path);
    if (!(entry instanceof Folder)) return;
    this.#empty(entry);
    const [folder, name] = this.#parent(path);
    folder.remove(name);
  }

  rename(from: string, to: string): void {
    const [former, formerName] = this.#parent(from);
    const [folder, name] = this.#parent(to);
    const entry = former.get(formerName);
    if (entry === undefined) throw failure("ENOENT", from);
    const replaced = folder.get(name);
    if (replaced instanceof Folder && replaced.names().length > 0) throw failure("ENOTEMPTY", to);
    if (replaced instanceof Inode) this.#usedBytes -= replaced.length;
    former.remove(formerName);
    folder.put(name, entry);
  }

  remove(path: string): void {
    const inode = this.file(path);
    if (inode === undefined) return;
    const [folder, name] = this.#parent(path);
    this.#usedBytes -= inode.length;
    folder.remove(name);
  }

  /** @throws ENOENT */
  folder(path: string): Folder {
    const entry = this.#find(path);
    if (!(entry instanceof Folder)) throw failure("ENOENT", path);
    return entry;
  }

  /** Returns the disk after a power cut. This one does not change. */
  crash(below: Below): DiskImage {
    return this.#with(crashFolder(this.#root, below));
  }

  /** Returns a disk with the same files. From here on, names change on each disk independently. */
  fork(): DiskImage {
    return this.#with(
      this.#root.clone(memoized((entry, copy) => (entry instanceof Inode ? entry : entry.clone(copy)))),
    );
  }

  /** Returns an independent disk with the same contents and the same unsynced changes. */
  clone(): DiskImage {
    return this.#with(this.#root.clone(memoized((entry, copy) => entry.clone(copy))));
  }

  /** Damages the bytes of a file, in memory and on the platter. */
  damage(path: string, change: (bytes: Buffer) => Buffer): void {
    const inode = this.existingFile(path);
    const before = inode.length;
    inode.replace(change(inode.content()));
    this.#usedBytes += inode.length - before;
  }

  /** Loses a file, in memory and on the platter. */
  lose(path: string): void {
    const inode = this.file(path);
    if (inode === undefined) return;
    const [folder, name] = this.#parent(path);
    this.#usedBytes -= inode.length;
    folder.lose(name);
  }

  #with(root: Folder): DiskImage {
    const image = new DiskImage(this);
    image.#root = root;
    image.#usedBytes = bytesIn(root);
    return image;
  }

  #empty(folder: Folder): void {
    for (const name of folder.names()) {
      const entry = folder.get(name);
      if (entry instanceof Folder) this.#empty(entry);
      else this.#usedBytes -= entry?.length ?? 0;
      folder.remove(name);
    }
  }

  #find(path: string): Entry | undefined {
    let entry: Entry | undefined = this.#root;
    for (const name of partsOf(path)) {
      if (!(entry instanceof Folder)) return undefined;
      entry = entry.get(name);
    }
    return entry;
  }

  #parent(path: string): [Folder, string] {
    const end = path.lastIndexOf("/");
    return [this.folder(path.slice(0, end)), path.slice(end + 1)];
  }
}

const partsOf = (path: string): string[] => path.split("/").filter((part) => part !== "");

const bytesIn = (folder: Folder): number =>
  folder.entries().reduce((sum, entry) => sum + (entry instanceof Folder ? bytesIn(entry) : entry.length), 0);

/** Copies an entry once, even if it has one name on the platter and another in memory. */
function memoized(make: (entry: Entry, copy: (entry: Entry) => Entry) => Entry): (entry: Entry) => Entry {
  const made = new Map<Entry, Entry>();
  const copy = (entry: Entry): Entry => {
    return made.getOrInsertComputed(entry, () => make(entry, copy));
  };
  return copy;
}
