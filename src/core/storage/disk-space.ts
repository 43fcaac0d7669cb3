import type { DiskRoom } from "../../base/cluster/disk-room.ts";
import type { Clock, Timer } from "../../base/ports.ts";
import type { FileSystemSpace, Files } from "./files.ts";

interface DiskSpaceOptions {
  readonly files: Files;
  readonly folder: string;
  readonly clock: Clock;
  /**
   * The free space in bytes below which leaders on this broker admit no records. Below half of this value, followers
   * accept no records either.
   */
  readonly reserveBytes: number;
  /** The number of brokers that write to this disk, including this one. */
  readonly brokers: number;
}

/** The age at which a measurement of the free space is outdated. */
const FRESH_MS = 500;
/**
 * After the free space has fallen below a bound, it must reach this multiple of the bound before records are accepted
 * again. Without this margin, `room` could change with each deleted segment.
 */
const RESUME_FACTOR = 1.25;
const NONE_FACTOR = 0.5;
const UNLIMITED: FileSystemSpace = { sizeBytes: Number.POSITIVE_INFINITY, freeBytes: Number.POSITIVE_INFINITY };

/**
 * Decides whether the disk has room for more records. Records are refused before the disk is full. Otherwise, a log
 * could fail to write an entry, and would then accept no entries until the data folder is reopened.
 *
 * The free space is measured when records arrive, so an idle broker does nothing. While the free space is low, a timer
 * also measures it for the callers of `watch`, because producers may have stopped sending. Bytes that were accepted
 * since the last measurement count as used.
 */
export class DiskSpace {
  readonly #options: DiskSpaceOptions;
  readonly #watchers = new Set<(room: DiskRoom) => void>();
  #measured = UNLIMITED;
  #takenBytes = 0;
  #lookedMs = Number.NEGATIVE_INFINITY;
  #looking: Promise<void> | undefined;
  #room: DiskRoom = "enough";
  #timer: Timer | undefined;

  constructor(options: DiskSpaceOptions) {
    this.#options = options;
  }

  get room(): DiskRoom {
    return this.#room;
  }

  /** The space at the last measurement. */
  get measured(): FileSystemSpace {
    return this.#measured;
  }

  /** Whether a leader on this broker may admit this many bytes. If so, they count as used. */
  admits(bytes: number): boolean {
    return this.#takes(bytes, ["enough"]);
  }

  /**
   * Whether a follower on this broker may accept this many bytes that a leader has admitted. If so, they count as used.
   */
  takes(bytes: number): boolean {
    return this.#takes(bytes, ["enough", "low"]);
  }

  /** Calls `changed` whenever `room` changes, until the returned function is called. */
  watch(changed: (room: DiskRoom) => void): () => void {
    this.#watchers.add(changed);
    this.#watchDisk();
    return () => this.#watchers.delete(changed);
  }

  /**
   * Measures the free space now. Must be called once before the first record. If the file system does not report its
   * free space, the space counts as unlimited.
   */
  look(): Promise<void> {
    this.#looking ??= this.#look().finally(() => {
      this.#looking = undefined;
    });
    return this.#looking;
  }

  close(): void {
    this.#watchers.clear();
    this.#timer?.cancel();
  }

  #takes(bytes: number, rooms: readonly DiskRoom[]): boolean {
    if (this.#options.clock.monotonicMs() - this.#lookedMs >= FRESH_MS) this.#lookSoon();
    this.#judge(bytes);
    if (!rooms.includes(this.#room)) return false;
    this.#takenBytes += bytes;
    return true;
  }

  #lookSoon(): void {
    this.look().catch(() => undefined);
  }

  async #look(): Promise<void> {
    const { files, folder, clock } = this.#options;
    this.#lookedMs = clock.monotonicMs();
    const takenBefore = this.#takenBytes;
    try {
      this.#measured = await files.space(folder);
    } catch {
      this.#measured = UNLIMITED;
    }
    this.#takenBytes -= takenBefore;
    this.#judge(0);
  }

  #judge(bytes: number): void {
    const { reserveBytes, brokers } = this.#options;
    // The other brokers may have accepted as many bytes since the measurement, so each one counts on its share of the
    // room only.
    const leftBytes = this.#measured.freeBytes - (this.#takenBytes + bytes) * brokers;
    const below = (bound: number, isBelow: boolean): boolean => leftBytes < bound * (isBelow ? RESUME_FACTOR : 1);
    const before = this.#room;
    if (below(reserveBytes * NONE_FACTOR, before === "none")) this.#room = "none";
    else this.#room = below(reserveBytes, before !== "enough") ? "low" : "enough";
    this.#watchDisk();
    if (this.#room !== before) for (const changed of [...this.#watchers]) changed(this.#room);
  }

  #watchDisk(): void {
    const isNeeded = this.#room !== "enough" && this.#watchers.size > 0;
    if (isNeeded) this.#timer ??= this.#options.clock.every(FRESH_MS, () => this.#lookSoon());
    else {
      this.#timer?.cancel();
      this.#timer = undefined;
    }
  }
}
