import { logIndex, type Term } from "../../../src/base/ids.ts";
import type { LogPosition } from "../../../src/core/consensus/types.ts";
import {
  GROUP_HEADER_BYTES,
  JOURNAL_HEADER_BYTES,
  PART_BYTES,
  readFrames,
  readGroup,
} from "../../../src/core/storage/journal/journal-codec.ts";
import { journalName, journalNumber } from "../../../src/core/storage/journal/journal-list.ts";
import type { ReplicaRecord } from "../../../src/core/storage/replica-store.ts";
import { logKeyOf } from "../../../src/core/storage/replica-store.ts";

/** A disk that knows which bytes survive any power cut. */
export interface DurableDisk {
  paths(): readonly string[];
  /** Returns these bytes of the file; undefined if a power cut could lose any of them. */
  durableBytes(path: string, from: number, to: number): Buffer | undefined;
}

/**
 * Finds out from the simulated disk, and not from the journal, which entries are in the journal on disk. It reads the
 * files of one process, each write group once, as soon as the disk has it. When a file is removed, its entries are in
 * the segments of their logs.
 */
export class DurableJournal {
  readonly #disk: DurableDisk;
  readonly #folder: string;
  readonly #entries = new Map<string, Map<number, Term>>();
  /** The highest file number of former processes. Numbers are not reused. */
  readonly #formerFile: number;
  #file: number | undefined;
  #at = JOURNAL_HEADER_BYTES;

  /** Create this before the process creates its first journal file. */
  constructor(disk: DurableDisk, folder: string) {
    this.#disk = disk;
    this.#folder = folder;
    this.#formerFile = Math.max(0, ...this.#files());
  }

  has(record: ReplicaRecord, { index, term }: LogPosition): boolean {
    this.#read();
    return this.#entries.get(logKeyOf(record))?.get(index) === term;
  }

  /** Forgets the entries of a log from `from` on, because the log was truncated. */
  truncated(record: ReplicaRecord, from: number): void {
    this.#read();
    const entries = this.#entries.get(logKeyOf(record));
    for (const index of entries?.keys() ?? []) if (index >= from) entries?.delete(index);
  }

  /** Returns the numbers of the present files. */
  #files(): number[] {
    const paths = this.#disk.paths().filter((path) => path.startsWith(`${this.#folder}/`));
    return paths.map((path) => journalNumber(path.slice(this.#folder.length + 1)));
  }

  #read(): void {
    this.#file ??= this.#files()
      .filter((file) => file > this.#formerFile)
      .sort((a, b) => a - b)[0];
    while (this.#file !== undefined) {
      const path = `${this.#folder}/${journalName(this.#file)}`;
      if (this.#readGroup(path)) continue;
      if (
        this.#disk.durableBytes(
          `${this.#folder}/${journalName(this.#file + 1)}`,
          0,
          JOURNAL_HEADER_BYTES + GROUP_HEADER_BYTES,
        ) === undefined
      )
        return;
      this.#file += 1;
      this.#at = JOURNAL_HEADER_BYTES;
    }
  }

  #readGroup(path: string): boolean {
    const header = this.#disk.durableBytes(path, this.#at, this.#at + GROUP_HEADER_BYTES);
    if (header === undefined) return false;
    const length = GROUP_HEADER_BYTES + header.readUInt32LE(16) * PART_BYTES + header.readUInt32LE(20);
    const bytes = this.#disk.durableBytes(path, this.#at, this.#at + length);
    const group = bytes && readGroup(bytes, 0);
    const parts = group && bytes && readFrames(bytes, group);
    if (parts === undefined) return false;
    this.#at += length;
    for (const part of parts) {
      const entries = this.#entries.getOrInsertComputed(logKeyOf(part), () => new Map<number, Term>());
      for (const { index, term } of part.frames) entries.set(logIndex(index), term);
    }
    return true;
  }
}
