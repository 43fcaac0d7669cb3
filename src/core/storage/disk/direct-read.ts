/**
 * Large reads that bypass the page cache (O_DIRECT), if the operating system and the file system support them. They are
 * used for complete segments, which are usually read once, from beginning to end. In the page cache, the pages of such
 * a read would replace pages that other reads need. On virtual machines, copying from new pages of the cache is also
 * slow: in a cluster whose logs were read from the start, it took a sixth of the processor time (`perf record`).
 */
import fs from "node:fs";
import { KIB, limits } from "../../../base/limits.ts";
import { AlignedBuffers, BLOCK_BYTES } from "./aligned-buffers.ts";
import { SecondDescriptor } from "./second-descriptor.ts";

/**
 * The size of the smallest direct read, in bytes. Smaller reads are faster through the page cache, because the
 * operating system reads ahead.
 */
export const DIRECT_READ_BYTES_MIN = 128 * 1_024;
/**
 * The memory for direct reads. A buffer has room for the batches of a message to a consumer, and for 64 KiB of
 * neighbouring bytes that are read with them. If no buffer is free, a read goes through the page cache.
 */
const buffers = new AlignedBuffers(4, limits.sharedMessageBytes + 64 * KIB);

/** Reads from an open file without the page cache, through a second descriptor. */
export class DirectReader {
  readonly #descriptor: SecondDescriptor;

  constructor(file: number) {
    this.#descriptor = new SecondDescriptor(file, { flags: fs.constants.O_RDONLY | fs.constants.O_DIRECT });
  }

  /** Resolves when direct reads are possible, or known to be impossible. Until then, reads use the page cache. */
  open(): Promise<void> {
    return this.#descriptor.opened();
  }

  /** Whether a direct read of this many bytes is possible, and faster than a read through the page cache. */
  isFor(bytes: number): boolean {
    return bytes >= DIRECT_READ_BYTES_MIN && this.#descriptor.get() !== undefined;
  }

  /**
   * Reads up to `into.length` bytes at `position`, but only as many as fit into one aligned buffer. Whole blocks are
   * read from the device, and the requested part is copied to `into`.
   *
   * @param otherwise called instead of `done` if a direct read is not possible, for example because no buffer is free
   */
  read(
    into: Buffer,
    position: number,
    done: (error: Error | null, bytesRead: number) => void,
    otherwise: () => void,
  ): void {
    const descriptor = this.#descriptor.get();
    const buffer = descriptor === undefined ? undefined : buffers.take();
    if (descriptor === undefined || buffer === undefined) return otherwise();
    const before = position % BLOCK_BYTES;
    const blocks = Math.ceil((before + into.length) / BLOCK_BYTES);
    fs.read(descriptor, buffer, 0, Math.min(blocks * BLOCK_BYTES, buffer.length), position - before, (error, read) => {
      // `read` is less than `before` if the file ends within the first block, before the requested position.
      const bytes = error === null ? Math.max(0, Math.min(read - before, into.length)) : 0;
      buffer.copy(into, 0, before, before + bytes);
      buffers.give(buffer);
      if (error?.code !== "EINVAL") return done(error, bytes);
      this.#descriptor.giveUp();
      return otherwise();
    });
  }

  /** Closes the second descriptor. Must not be called while a read is under way. */
  close(): void {
    this.#descriptor.close();
  }
}
