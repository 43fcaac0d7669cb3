/**
 * Large writes that bypass the page cache (O_DIRECT), if the operating system and the file system support them. New
 * entries are read soon, from the tail cache, or much later, from disk. Their pages in the page cache would hardly be
 * used. On virtual machines, the creation of those pages took half of a broker's processor time under load.
 *
 * Only whole blocks are written directly, after they are copied to aligned memory. The bytes before the first and after
 * the last whole block go through the page cache. The file therefore has its exact length, and no block is written
 * directly and through the page cache at the same time.
 */
import fs from "node:fs";
import { limits } from "../../../base/limits.ts";
import { AlignedBuffers, BLOCK_BYTES } from "./aligned-buffers.ts";
import { SecondDescriptor } from "./second-descriptor.ts";

/**
 * The size of the smallest direct write, in bytes. A direct write of this size is faster than a write through the page
 * cache, although it takes up to three system calls.
 */
export const DIRECT_BYTES_MIN = 128 * 1_024;
/** The memory for direct writes. If no buffer is free, a write goes through the page cache. */
const buffers = new AlignedBuffers(8, limits.sharedMessageBytes);

/** Writes to an open file without the page cache, through a second descriptor. */
export class DirectWriter {
  readonly #descriptor: SecondDescriptor;

  constructor(file: number) {
    this.#descriptor = new SecondDescriptor(file, { flags: fs.constants.O_WRONLY | fs.constants.O_DIRECT });
  }

  /** Whether a direct write of this many bytes is possible, and faster than a write through the page cache. */
  isFor(bytes: number): boolean {
    return bytes >= DIRECT_BYTES_MIN && this.#descriptor.get() !== undefined;
  }

  /**
   * Writes only whole blocks from the beginning of the chunks, and at most as many as fit into one aligned buffer.
   *
   * @param position the beginning of a block
   * @param otherwise called instead of `done` if a direct write is not possible, for example because no buffer is free;
   *   nothing is written then
   */
  write(
    chunks: readonly Buffer[],
    position: number,
    done: (error: Error | null, bytesWritten: number) => void,
    otherwise: () => void,
  ): void {
    const descriptor = this.#descriptor.get();
    const buffer = descriptor === undefined ? undefined : buffers.take();
    if (descriptor === undefined || buffer === undefined) return otherwise();
    const bytes = gather(chunks, buffer);
    fs.write(descriptor, buffer, 0, bytes - (bytes % BLOCK_BYTES), position, (error, written) => {
      buffers.give(buffer);
      if (error?.code !== "EINVAL") return done(error, written);
      // This file system requires a larger alignment.
      this.#descriptor.giveUp();
      return otherwise();
    });
  }

  /** Closes the second descriptor. Must not be called while a write is under way. */
  close(): void {
    this.#descriptor.close();
  }
}

/** Copies as much of the chunks into the buffer as fits. Returns the number of copied bytes. */
function gather(chunks: readonly Buffer[], buffer: Buffer): number {
  let at = 0;
  for (const chunk of chunks) {
    at += chunk.copy(buffer, at);
    if (at === buffer.length) break;
  }
  return at;
}
