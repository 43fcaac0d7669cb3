import type { DiskImage } from "../../../src/testing/disk/disk-image.ts";
import type { Inode, Layer } from "../../../src/testing/disk/inode.ts";
import type { RandomStream } from "../../../src/testing/kernel/random-stream.ts";

/** Selects the files that a fault may affect. */
export type Where = (path: string) => boolean;

export interface MediaFaultsOptions {
  readonly random: RandomStream;
  readonly image: () => DiskImage;
  readonly onFault: (kind: string, what: string) => void;
}

/**
 * Faults that a disk does not report: flipped bits, lost and unreadable files, sectors with older contents, and writes
 * that are lost or go to another sector. The page cache hides a lost or misdirected write until a power loss or
 * `forgetCache`.
 */
export class MediaFaults {
  readonly #random: RandomStream;
  readonly #image: () => DiskImage;
  readonly #onFault: (kind: string, what: string) => void;
  /** Faults of the next syncs. */
  #writeFaults: ("lost" | "misdirected")[] = [];

  constructor({ random, image, onFault }: MediaFaultsOptions) {
    this.#random = random;
    this.#image = image;
    this.#onFault = onFault;
  }

  /**
   * Flips a bit of a file on the platter. Returns the path of the file, if there is one. If the sector is being
   * written, the write repairs it.
   */
  rot(where: Where = () => true): string | undefined {
    const path = this.#pick(where, ({ length }) => length > 0);
    const inode = path === undefined ? undefined : this.#image().file(path);
    if (path === undefined || inode === undefined) return undefined;
    this.rotAt(path, this.#random.below(inode.length));
    return path;
  }

  /** Flips a bit of one byte. */
  rotAt(path: string, at: number): void {
    const inode = this.#image().file(path);
    if (inode === undefined) throw new Error(`there is no file ${path}`);
    const sector = Math.floor(at / inode.sectorBytes);
    const rotten = inode.sector(sector);
    rotten[at % inode.sectorBytes] = rotten.readUInt8(at % inode.sectorBytes) ^ (1 << this.#random.below(8));
    inode.stray(sector, rotten);
    inode.forgetClean();
    this.#onFault("bit-rot", `${path} at ${at}`);
  }

  /** Loses a file. Returns its path. */
  loseFile(where: Where = () => true): string | undefined {
    const path = this.#pick(where, () => true);
    if (path === undefined) return undefined;
    this.#image().lose(path);
    this.#onFault("lost-file", path);
    return path;
  }

  /** Makes a file unreadable until it is written again from its start. Returns its path. */
  makeUnreadable(where: Where = () => true): string | undefined {
    const path = this.#pick(where, ({ isUnreadable }) => !isUnreadable);
    const inode = path === undefined ? undefined : this.#image().file(path);
    if (path === undefined || inode === undefined) return undefined;
    inode.isUnreadable = true;
    this.#onFault("unreadable-file", path);
    return path;
  }

  /** Cuts off the end of a file. Returns its path. */
  cutFile(where: Where = () => true): string | undefined {
    const path = this.#pick(where, ({ length }) => length > 0);
    if (path === undefined) return undefined;
    this.#image().damage(path, (bytes) => bytes.subarray(0, this.#random.below(bytes.length)));
    this.#onFault("cut-file", path);
    return path;
  }

  /** Gives a sector the contents that it had before its last write. Returns the path of the file. */
  makeStale(where: Where = () => true): string | undefined {
    const path = this.#pick(where, ({ past }) => past.length > 0);
    const inode = path === undefined ? undefined : this.#image().file(path);
    const former = inode && this.#random.pick(inode.past);
    if (path === undefined || inode === undefined || former === undefined) return undefined;
    inode.stray(former.sector, former.bytes);
    inode.forgetClean();
    this.#onFault("stale-sector", `${path} at ${former.sector * inode.sectorBytes}`);
    return path;
  }

  /** Makes the next sync with changes succeed without writing one of its sectors. */
  loseNextWrite(): void {
    this.#writeFaults.push("lost");
  }

  /** Makes the next sync with changes write one of its sectors to the place of another one. */
  misdirectNextWrite(): void {
    this.#writeFaults.push("misdirected");
  }

  /** Drops clean pages from the page cache, so that the next reads come from the platter. */
  forgetCache(): void {
    for (const path of this.#image().paths()) this.#image().file(path)?.forgetClean();
  }

  /** Drops the write faults that have not taken effect. */
  heal(): void {
    this.#writeFaults = [];
  }

  /** Returns the write fault of this sync, if any, as a function to call when the sync has succeeded. */
  writeFault(inode: Inode, layer: Layer): (() => void) | undefined {
    if (this.#writeFaults.length === 0) return undefined;
    const sector = this.#random.pick(inode.sectorsOf(layer));
    if (sector === undefined) return undefined;
    const fault = this.#writeFaults.shift();
    const before = inode.before(layer, sector);
    const other = this.#random.below(Math.ceil(inode.length / inode.sectorBytes));
    return () => {
      const written = inode.sector(sector);
      if (fault === "misdirected" && other !== sector) inode.stray(other, written);
      inode.stray(sector, before);
      this.#onFault(
        fault === "lost" ? "lost-write" : "misdirected-write",
        `sector ${sector}${fault === "lost" ? "" : ` to ${other}`}`,
      );
    };
  }

  #pick(where: Where, isEligible: (inode: Inode) => boolean): string | undefined {
    const image = this.#image();
    const isChosen = (path: string): boolean => {
      const inode = image.file(path);
      return inode !== undefined && where(path) && isEligible(inode);
    };
    return this.#random.pick(image.paths().filter(isChosen));
  }
}
