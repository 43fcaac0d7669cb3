import { zeroedBuffer } from "../../base/own-buffer.ts";
import { PagedBytes } from "./paged-bytes.ts";

/** The changes that one sync writes. */
export interface Layer {
  /** The length of the file when the layer began. All sectors after it are new in this layer. */
  readonly base: number;
  /** The former contents of the other written sectors. */
  readonly former: Map<number, Buffer>;
}

const PAST_MAX = 4;

/** Returns a whole number below the bound, by chance. */
export type Below = (bound: number) => number;

/**
 * The contents of a file in memory, and those on the platter where they differ. Bytes are stored once. A write saves
 * the former contents of its sectors, and an append not even that, so the cost of a write depends on its own size only.
 */
export class Inode {
  readonly sectorBytes: number;
  /** The device cannot read the file until it is written again from its beginning. */
  isUnreadable = false;
  #bytes = new PagedBytes();
  #length = 0;
  #platterLength = 0;
  /** Oldest first: the layers that syncs are writing, and then the one for new writes. */
  #layers: Layer[] = [{ base: 0, former: new Map() }];
  /**
   * The contents on the platter of sectors that memory takes for clean, after a failed sync or after a false
   * report of the disk.
   */
  #strayed = new Map<number, Buffer>();
  /** A few former contents of sectors on the platter. */
  #past: { readonly sector: number; readonly bytes: Buffer }[] = [];

  constructor(sectorBytes: number) {
    this.sectorBytes = sectorBytes;
  }

  get length(): number {
    return this.#length;
  }

  /** About the number of bytes that a sync would write. */
  get dirtyBytes(): number {
    let sectors = 0;
    for (const { former } of this.#layers) sectors += former.size;
    return Math.max(0, this.#length - this.#platterLength) + sectors * this.sectorBytes;
  }

  read(into: Buffer, position: number): number {
    const bytes = Math.max(0, Math.min(into.length, this.#length - position));
    this.#bytes.read(into.subarray(0, bytes), position);
    return bytes;
  }

  /** A copy of the whole contents. */
  content(): Buffer {
    return this.#bytes.slice(0, this.#length);
  }

  write(bytes: Buffer, position: number): void {
    const end = position + bytes.length;
    this.#remember(position, end);
    this.#bytes.write(bytes, position);
    this.#length = Math.max(this.#length, end);
  }

  /** Shortens or extends the file in memory. */
  truncate(length: number): void {
    this.#remember(length, this.#length);
    if (length === 0) this.isUnreadable = false;
    if (length < this.#length) this.#bytes.cut(length);
    this.#length = length;
  }

  /** Begins a sync, which writes all changes so far. */
  beginSync(): Layer {
    const layer = this.#open;
    this.#layers.push({ base: this.#length, former: new Map() });
    return layer;
  }

  /** Ends that sync: its changes are on the platter. */
  endSync(layer: Layer): void {
    this.#leave(layer, this.#strayed.size === 0 ? undefined : (sector) => this.#strayed.delete(sector));
  }

  /**
   * That sync has failed: memory takes its sectors for clean, and the platter has those for which `isWritten` is true.
   */
  failSync(layer: Layer, isWritten: (sector: number) => boolean = () => false): void {
    const platterLength = this.#platterLength;
    this.#leave(layer, (sector, before) => {
      if (isWritten(sector)) this.#strayed.delete(sector);
      else if (!this.#strayed.has(sector)) this.#strayed.set(sector, before);
    });
    this.#platterLength = platterLength;
  }

  /** Brings the present contents to the platter. */
  sync(): void {
    this.endSync(this.beginSync());
  }

  /** The sectors that this sync writes, always in the same arbitrary order. */
  sectorsOf(layer: Layer): number[] {
    const next = this.#layers[this.#layers.indexOf(layer) + 1];
    if (next === undefined) return [];
    const sectors = [...layer.former.keys()];
    for (let sector = this.#sectorsIn(layer.base); sector * this.sectorBytes < next.base; sector++)
      sectors.push(sector);
    return sectors;
  }

  /** The contents of the sector on the platter before this sync. */
  before(layer: Layer, sector: number): Buffer {
    return layer.former.get(sector) ?? zeroedBuffer(this.sectorBytes);
  }

  /** A copy of the sector in memory, with zeros after the end of the file. */
  sector(sector: number): Buffer {
    return this.#bytes.slice(sector * this.sectorBytes, (sector + 1) * this.sectorBytes);
  }

  /** Changes the sector on the platter. Memory keeps its contents until it forgets them. */
  stray(sector: number, holds: Buffer): void {
    this.#strayed.set(sector, holds);
  }

  /** Former contents of sectors, the newest last. */
  get past(): readonly { readonly sector: number; readonly bytes: Buffer }[] {
    return this.#past;
  }

  /** Whether these bytes survive any power cut. */
  isDurable(from: number, to: number): boolean {
    if (to > Math.min(this.#length, this.#platterLength)) return false;
    const isSame = ([sector, holds]: [number, Buffer]): boolean => {
      const start = sector * this.sectorBytes;
      const first = Math.max(from, start);
      const end = Math.min(to, start + this.sectorBytes);
      return first >= end || holds.subarray(first - start, end - start).equals(this.#bytes.slice(first, end));
    };
    let end = this.#length;
    for (const layer of this.#layers.toReversed()) {
      for (const written of this.#written(layer, Math.min(end, to))) if (!isSame(written)) return false;
      end = layer.base;
    }
    return [...this.#strayed].every(isSame);
  }

  /** Memory forgets clean sectors and reads them from the platter again. */
  forgetClean(): void {
    const clean = this.#sectorsIn(this.#layers[0]?.base ?? 0);
    for (const [sector, holds] of this.#strayed) {
      if (sector >= clean || this.#layers.some(({ former }) => former.has(sector))) continue;
      this.#put(this.#bytes, sector, holds);
      this.#strayed.delete(sector);
    }
    this.#bytes.cut(this.#length);
  }

  /** Returns the file after a power cut, with any of the unsynced sectors and any possible length. */
  crash(below: Below): Inode {
    const from = Math.min(this.#platterLength, this.#length);
    const to = Math.max(this.#platterLength, this.#length);
    const length = [this.#platterLength, this.#length, from + below(to - from + 1)][below(3)] ?? 0;
    const luck = below(4);
    const isKept = (): boolean => luck === 0 || (luck > 1 && below(2) === 0);
    const after = new Inode(this.sectorBytes);
    after.isUnreadable = this.isUnreadable;
    after.#bytes = this.#bytes.clone();
    const decided = new Set<number>();
    let end = this.#length;
    for (const layer of this.#layers.toReversed()) {
      for (const [sector, before] of this.#written(layer, end)) {
        if (decided.has(sector)) continue;
        if (sector * this.sectorBytes < end && isKept()) decided.add(sector);
        else this.#put(after.#bytes, sector, before);
      }
      end = layer.base;
    }
    for (const [sector, holds] of this.#strayed) if (!decided.has(sector)) this.#put(after.#bytes, sector, holds);
    after.#bytes.cut(length);
    after.#length = length;
    after.#settle();
    return after;
  }

  /** Replaces the contents in memory and on the platter. */
  replace(bytes: Buffer): void {
    this.#bytes.cut(0);
    this.#bytes.write(bytes, 0);
    this.#length = bytes.length;
    this.#settle();
  }

  /** Returns an independent copy of memory and platter. */
  clone(): Inode {
    const copy = new Inode(this.sectorBytes);
    copy.isUnreadable = this.isUnreadable;
    copy.#bytes = this.#bytes.clone();
    [copy.#length, copy.#platterLength] = [this.#length, this.#platterLength];
    copy.#layers = this.#layers.map(({ base, former }) => ({ base, former: new Map(former) }));
    copy.#strayed = new Map(this.#strayed);
    copy.#past = [...this.#past];
    return copy;
  }

  get #open(): Layer {
    const open = this.#layers.at(-1);
    if (open === undefined) throw new Error("there is always a layer that writes go to");
    return open;
  }

  #sectorsIn(length: number): number {
    return Math.ceil(length / this.sectorBytes);
  }

  /** Makes the platter equal to memory. */
  #settle(): void {
    this.#layers = [{ base: this.#length, former: new Map() }];
    this.#platterLength = this.#length;
    this.#strayed.clear();
  }

  /** Saves the contents of the sectors that are about to change, except new ones. */
  #remember(from: number, to: number): void {
    const { base, former } = this.#open;
    const known = Math.min(this.#sectorsIn(to), this.#sectorsIn(base));
    for (let sector = Math.floor(from / this.sectorBytes); sector < known; sector++) {
      if (!former.has(sector)) former.set(sector, this.sector(sector));
    }
  }

  /**
   * The sectors that were written in a layer, with their former contents. `end`: the length of the file at the end of
   * the layer.
   */
  *#written(layer: Layer, end: number): Iterable<[number, Buffer]> {
    yield* layer.former;
    const first = this.#sectorsIn(layer.base);
    if (first * this.sectorBytes >= end) return;
    const nothing = zeroedBuffer(this.sectorBytes);
    for (let sector = first; sector * this.sectorBytes < end; sector++) yield [sector, nothing];
  }

  /** Removes the layer and those before it. Calls back for every sector in them. */
  #leave(layer: Layer, visit: ((sector: number, before: Buffer) => void) | undefined): void {
    const last = this.#layers.indexOf(layer);
    // A later sync was faster and wrote the changes of this one as well.
    if (last < 0) return;
    const removed = this.#layers.splice(0, last + 1);
    for (const [at, each] of removed.entries()) {
      const end = (removed[at + 1] ?? this.#layers[0])?.base ?? this.#length;
      if (visit !== undefined) for (const [sector, before] of this.#written(each, end)) visit(sector, before);
      for (const [sector, bytes] of each.former) this.#past.push({ sector, bytes });
    }
    if (this.#past.length > PAST_MAX) this.#past = this.#past.slice(-PAST_MAX);
    this.#platterLength = this.#layers[0]?.base ?? this.#length;
  }

  #put(bytes: PagedBytes, sector: number, holds: Buffer): void {
    bytes.write(holds, sector * this.sectorBytes);
  }
}
