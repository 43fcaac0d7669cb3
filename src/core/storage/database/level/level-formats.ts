/**
 * Reads the files of LevelDB with ordinary reads, and verifies their checksums. The formats are described in LevelDB's
 * `doc/log_format.md`, `doc/table_format.md` and `db/version_edit.cc`.
 */
import { type FileHandle, open } from "node:fs/promises";
import { KIB, MIB } from "../../../../base/limits.ts";

/** The size of a read. It is a multiple of `LOG_BLOCK_BYTES`. */
const READ_BYTES = MIB;
const LOG_BLOCK_BYTES = 32 * KIB;
/** A checksum, a length and a type. */
const FRAGMENT_HEADER_BYTES = 7;
const Fragment = { zero: 0, full: 1, first: 2, middle: 3, last: 4 } as const;
/** A compression type and a checksum. */
const BLOCK_TRAILER_BYTES = 5;
const SNAPPY = 1;
const FOOTER_BYTES = 48;
const TABLE_MAGIC = 0xdb4775248b80fb57n;
const Tag = {
  comparator: 1,
  log: 2,
  nextFile: 3,
  sequence: 4,
  pointer: 5,
  deleted: 6,
  added: 7,
  formerLog: 9,
} as const;

/** A file has other bytes than LevelDB has written. */
export class FormatError extends Error {}

/** The functions that the formats need from native packages. */
export interface Codecs {
  crc32c(bytes: Uint8Array): number;
  uncompressSnappy(bytes: Buffer): Buffer;
}

/** LevelDB stores a checksum rotated and with a constant added. */
function matches({ crc32c }: Codecs, bytes: Buffer, stored: number): boolean {
  const crc = crc32c(bytes);
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0 === stored;
}

class Cursor {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get hasMore(): boolean {
    return this.#at < this.#bytes.length;
  }

  varint(): number {
    for (let value = 0, factor = 1; this.hasMore; factor *= 128) {
      const byte = this.#bytes.readUInt8(this.#at++);
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
    throw new FormatError("a number is cut off");
  }

  skip(bytes: number): void {
    this.#at += bytes;
  }
}

/** Returns fewer bytes only at the end of the file. */
async function readAt(file: FileHandle, position: number, length: number): Promise<Buffer> {
  const bytes = Buffer.allocUnsafe(length);
  let filled = 0;
  while (filled < length) {
    const { bytesRead } = await file.read(bytes, filled, length - filled, position + filled);
    if (bytesRead === 0) break;
    filled += bytesRead;
  }
  return bytes.subarray(0, filled);
}

/**
 * Reads a log or a manifest, and yields the records that end in each read. Like LevelDB, it ignores zeros and an
 * incomplete last record, which a crash or a concurrent write can leave.
 *
 * @param keptBytes each record is cut to at least this length
 */
export async function* readRecords(
  codecs: Codecs,
  path: string,
  keptBytes: number,
): AsyncGenerator<{ records: Buffer[]; bytes: number }> {
  await using file = await open(path);
  let record: Buffer | undefined;
  for (let position = 0, isLast = false; !isLast; position += READ_BYTES) {
    const read = await readAt(file, position, READ_BYTES);
    isLast = read.length < READ_BYTES;
    const records: Buffer[] = [];
    for (const { type, data } of fragmentsOf(codecs, read)) {
      if (type === Fragment.full || type === Fragment.first) record = data;
      else if (record === undefined) throw new FormatError("a record has no beginning");
      else if (record.length < keptBytes) record = Buffer.concat([record, data]);
      if (type === Fragment.first || type === Fragment.middle) continue;
      records.push(record);
      record = undefined;
    }
    yield { records, bytes: read.length };
  }
}

function* fragmentsOf(codecs: Codecs, blocks: Buffer): Generator<{ type: number; data: Buffer }> {
  for (let start = 0; start < blocks.length; start += LOG_BLOCK_BYTES) {
    const block = blocks.subarray(start, start + LOG_BLOCK_BYTES);
    for (let at = 0; at + FRAGMENT_HEADER_BYTES <= block.length;) {
      const dataStart = at + FRAGMENT_HEADER_BYTES;
      const end = dataStart + block.readUInt16LE(at + 4);
      const type = block.readUInt8(dataStart - 1);
      const isZero = type === Fragment.zero && end === dataStart;
      const isIncomplete = end > block.length && block.length < LOG_BLOCK_BYTES;
      if (isZero || isIncomplete) break;
      if (!matches(codecs, block.subarray(dataStart - 1, end), block.readUInt32LE(at)))
        throw new FormatError("a record does not match its checksum");
      yield { type, data: block.subarray(dataStart, end) };
      at = end;
    }
  }
}

/** The files of a database, according to its manifest. */
export interface Manifest {
  /** The length of each table, by its number. */
  readonly tables: Map<number, number>;
  /** The number of the oldest log that is needed. */
  log: number;
  /** The number of the last change when the manifest was last written. Each put or deletion has a number. */
  sequence: number;
}

export async function readManifest(codecs: Codecs, path: string): Promise<Manifest> {
  const manifest: Manifest = { tables: new Map(), log: 0, sequence: 0 };
  for await (const { records } of readRecords(codecs, path, Number.POSITIVE_INFINITY))
    for (const record of records) applyEdit(manifest, new Cursor(record));
  return manifest;
}

/** An edit lists its deleted tables first, so a table that moves to another level stays. */
function applyEdit(manifest: Manifest, edit: Cursor): void {
  const skipText = (): void => edit.skip(edit.varint());
  while (edit.hasMore) {
    const tag = edit.varint();
    const hasLevel = tag === Tag.pointer || tag === Tag.deleted || tag === Tag.added;
    if (hasLevel) edit.varint();
    if (tag === Tag.comparator || tag === Tag.pointer) skipText();
    else if (tag === Tag.nextFile || tag === Tag.formerLog) edit.varint();
    else if (tag === Tag.log) manifest.log = edit.varint();
    else if (tag === Tag.sequence) manifest.sequence = edit.varint();
    else if (tag === Tag.deleted) manifest.tables.delete(edit.varint());
    else if (tag === Tag.added) {
      manifest.tables.set(edit.varint(), edit.varint());
      // The table's first and last key.
      skipText();
      skipText();
    } else throw new FormatError(`a record has the unknown tag ${tag}`);
  }
}

/** The place of a block in a table. `end` is behind its trailer. */
interface Handle {
  readonly start: number;
  readonly end: number;
}

function handleAt(cursor: Cursor): Handle {
  const start = cursor.varint();
  return { start, end: start + cursor.varint() + BLOCK_TRAILER_BYTES };
}

/** Verifies every block of a table, and yields the number of bytes of each read. */
export async function* verifyTable(codecs: Codecs, path: string, length: number): AsyncGenerator<number> {
  await using file = await open(path);
  const read = async ({ start, end }: Handle): Promise<Buffer> => {
    // The comparison also fails for NaN, which a damaged footer can contain.
    const bytes = end <= length ? await readAt(file, start, end - start) : undefined;
    if (bytes?.length !== end - start) throw new FormatError(`it ends before byte ${end}`);
    return bytes;
  };
  const footer = await read({ start: length - FOOTER_BYTES, end: length });
  if (footer.readBigUInt64LE(FOOTER_BYTES - 8) !== TABLE_MAGIC) throw new FormatError("its footer is damaged");
  const cursor = new Cursor(footer);
  // The first index lists the block of the Bloom filter, and the second one the blocks of the entries.
  for (const index of [handleAt(cursor), handleAt(cursor)]) {
    const block = await read(index);
    verifyBlock(codecs, block, index);
    for (const run of inRuns(handlesIn(codecs, block))) {
      const bytes = await read(run);
      for (const handle of run.handles)
        verifyBlock(codecs, bytes.subarray(handle.start - run.start, handle.end - run.start), handle);
      yield bytes.length;
    }
  }
}

function verifyBlock(codecs: Codecs, block: Buffer, { start }: Handle): void {
  if (!matches(codecs, block.subarray(0, -4), block.readUInt32LE(block.length - 4)))
    throw new FormatError(`the block at byte ${start} does not match its checksum`);
}

/** Returns the values of a verified index block, in the order of the file. */
function* handlesIn(codecs: Codecs, block: Buffer): Generator<Handle> {
  const stored = block.subarray(0, -BLOCK_TRAILER_BYTES);
  const content = block[stored.length] === SNAPPY ? codecs.uncompressSnappy(stored) : stored;
  // The entries are followed by 32-bit positions of some of them, and by the number of these positions.
  const positions = content.readUInt32LE(content.length - 4);
  const entries = new Cursor(content.subarray(0, content.length - 4 * (positions + 1)));
  while (entries.hasMore) {
    // The lengths of the key's shared part, of its own part, and of the value.
    entries.varint();
    const keyBytes = entries.varint();
    entries.varint();
    entries.skip(keyBytes);
    yield handleAt(entries);
  }
}

/** Groups neighbouring blocks, so that they share a read. */
function* inRuns(handles: Iterable<Handle>): Generator<Handle & { handles: Handle[] }> {
  let run: { start: number; end: number; handles: Handle[] } | undefined;
  for (const handle of handles) {
    if (run !== undefined && handle.end - run.start > READ_BYTES) {
      yield run;
      run = undefined;
    }
    run ??= { start: handle.start, end: handle.end, handles: [] };
    run.end = handle.end;
    run.handles.push(handle);
  }
  if (run !== undefined) yield run;
}
