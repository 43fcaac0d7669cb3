import { crc32 } from "../../../base/algorithms/crc32.ts";
import { KIB } from "../../../base/limits.ts";
import { type Files, type OpenFile, readFully } from "../files.ts";
import { isDamage } from "../log.ts";

/** The size of a read call. A disk serves it in about a millisecond, so a sync never waits long behind it. */
const CHUNK_BYTES = 256 * KIB;
/** The size of a read call in a file of unknown size, which is a checkpoint or an offset index. */
const SMALL_CHUNK_BYTES = 32 * KIB;
const NO_BYTES = Buffer.alloc(0);

interface UncachedFileOptions {
  /** Must report a missing file and an unreadable sector as LOG_CORRUPT, like `RetryingFiles`. */
  readonly files: Files;
  readonly path: string;
  /** The position at which the bytes of interest end. Infinity for a whole small file. */
  readonly end: number;
  /** Awaited after each read call. */
  readonly pace: (bytes: number) => Promise<void>;
}

/** Reads a file from the disk instead of the page cache, in chunks. Bytes that cannot be read are a result. */
export class UncachedFile {
  readonly #options: UncachedFileOptions;
  readonly #memory: Buffer;
  #file: OpenFile | undefined;
  #chunk: Buffer = NO_BYTES;
  #chunkAt = 0;
  /** The end of a chunk with an unreadable sector. Before it, only the requested bytes are read. */
  #unreadableBefore = 0;

  constructor(options: UncachedFileOptions) {
    this.#options = options;
    this.#memory = Buffer.allocUnsafe(
      Number.isFinite(options.end) ? Math.min(CHUNK_BYTES, options.end) : SMALL_CHUNK_BYTES,
    );
  }

  /**
   * Returns at least one and at most `bytesMax` bytes, which are valid until the next call. Returns no bytes if the
   * file ends or cannot be read there.
   */
  async read(position: number, bytesMax: number): Promise<Buffer> {
    const bytes = Math.min(bytesMax, this.#memory.length, this.#options.end - position);
    if (bytes <= 0) return NO_BYTES;
    const isLoaded = position >= this.#chunkAt && position + bytes <= this.#chunkAt + this.#chunk.length;
    if (!isLoaded) await this.#load(position, bytes);
    return this.#chunk.subarray(position - this.#chunkAt, position - this.#chunkAt + bytes);
  }

  /** Returns the checksum of a range, or undefined if the range cannot be read. */
  async crc32(position: number, bytes: number): Promise<number | undefined> {
    const end = position + bytes;
    let checksum = 0;
    for (let at = position; at < end;) {
      const loaded = at >= this.#chunkAt ? this.#chunk.subarray(at - this.#chunkAt, end - this.#chunkAt) : NO_BYTES;
      const part = loaded.length > 0 ? loaded : await this.read(at, end - at);
      if (part.length === 0) return undefined;
      checksum = crc32(part, checksum);
      at += part.length;
    }
    return checksum;
  }

  /** Returns a copy of all bytes, or of those before the first that cannot be read. */
  async readAll(): Promise<Buffer> {
    const parts: Buffer[] = [];
    for (let at = 0; ;) {
      const part = await this.read(at, CHUNK_BYTES);
      parts.push(Buffer.from(part));
      if (part.length < this.#memory.length) return Buffer.concat(parts);
      at += part.length;
    }
  }

  /** Closes the file and forgets its bytes. A later read opens it again. */
  async close(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    this.#chunk = NO_BYTES;
    await file?.close();
  }

  async #load(position: number, bytes: number): Promise<void> {
    const chunkBytes = Math.min(this.#memory.length, this.#options.end - position);
    let chunk: Buffer | undefined;
    if (position >= this.#unreadableBefore && bytes < chunkBytes) {
      chunk = await this.#readOrUndefined(position, chunkBytes);
      if (chunk === undefined) this.#unreadableBefore = position + chunkBytes;
    }
    this.#chunk = chunk ?? (await this.#readOrUndefined(position, bytes)) ?? NO_BYTES;
    this.#chunkAt = position;
    await this.#options.pace(Math.max(1, this.#chunk.length));
  }

  async #readOrUndefined(position: number, bytes: number): Promise<Buffer | undefined> {
    const { files, path } = this.#options;
    try {
      if (this.#file === undefined) {
        this.#file = await files.open(path, "read");
        await this.#file.bypassCache?.();
      }
      return await readFully(this.#file, this.#memory.subarray(0, bytes), position);
    } catch (error) {
      if (isDamage(error)) return undefined;
      throw error;
    }
  }
}
