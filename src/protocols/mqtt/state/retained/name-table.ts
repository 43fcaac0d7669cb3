import { ownCopy } from "../../../../base/own-buffer.ts";
import { ByteReader, ByteWriter } from "../../../../core/broker/formats/bytes.ts";
import { firstPosition } from "../../../../core/broker/formats/first-position.ts";

/** A key has one character for each byte of a name in UTF-8, so that keys compare like the stored bytes. */
export const keyOf = (name: string): string => (isAscii(name) ? name : Buffer.from(name).toString("latin1"));
export const nameOf = (key: string): string => (isAscii(key) ? key : Buffer.from(key, "latin1").toString());
/** Returns the lowest text above a key. */
export const successorOf = (key: string): string => `${key}\0`;

const isAscii = (text: string): boolean => !/[\u0080-\uffff]/.test(text);

/** Describes the last retained message of an MQTT topic. */
export interface Version {
  readonly key: string;
  /** Negative unless the message is a record of this partition. */
  readonly offset: number;
  /** The cluster time at which the message was written. It orders the messages of different partitions. */
  readonly acceptedMs: number;
  /** 0: never. */
  readonly expiresMs: number;
}

/** A version, and the place of its value: a log index, and a range of that entry's body. A deletion has 0 bytes. */
export interface Row extends Version {
  readonly index: number;
  readonly position: number;
  readonly bytes: number;
}

export const isLive = ({ bytes, expiresMs }: Row, nowMs: number): boolean =>
  bytes > 0 && (expiresMs === 0 || expiresMs > nowMs);

const BLOCK_ROWS_MAX = 48;

interface Block {
  readonly firstKey: string;
  readonly count: number;
  readonly bytes: Buffer;
}

/**
 * Rows, sorted by key and packed into blocks. A row omits the beginning that its key shares with the row before it.
 * Snapshots copy the blocks as they are, and the garbage collector sees no object per name.
 */
export class NameTable {
  size = 0;
  bytes = 0;
  readonly #blocks: Block[] = [];

  get(key: string): Row | undefined {
    const block = this.#blocks[this.#blockOf(key)];
    const row = block && new RowCursor(block.bytes, key).next();
    return row?.key === key ? row : undefined;
  }

  /** Returns the rows at or after a key. The table must not change during the iteration. */
  *from(key: string): Generator<Row, undefined> {
    for (let at = this.#blockOf(key); at < this.#blocks.length; at++) {
      const cursor = new RowCursor((this.#blocks[at] as Block).bytes, key);
      for (let row = cursor.next(); row !== undefined; row = cursor.next()) yield row;
    }
  }

  /** Sets or removes the row of a key, and returns the former one. */
  replace(key: string, row: Row | undefined): Row | undefined {
    const at = this.#blockOf(key);
    const block = this.#blocks[at];
    if (block === undefined) {
      if (row !== undefined) this.#splice(0, 0, [blockOf([row])]);
      return undefined;
    }
    const cursor = new RowCursor(block.bytes, key);
    const { position: start, previous } = cursor;
    const found = cursor.next();
    const former = found?.key === key ? found : undefined;
    const count = block.count + (row === undefined ? 0 : 1) - (former === undefined ? 0 : 1);
    const rows = row === undefined ? [] : [row];
    // The next row is written again if it follows another key now.
    const next = former === undefined ? found : row === undefined && cursor.next();
    if (next) rows.push(next);
    const encoded = encodeRows(rows, previous);
    const isInPlace = encoded.length === cursor.position - start;
    if (isInPlace) block.bytes.set(encoded, start);
    const bytes = isInPlace
      ? block.bytes
      : ownCopy(block.bytes.subarray(0, start), encoded, block.bytes.subarray(cursor.position));
    this.#store(at, { firstKey: start === 0 ? firstKeyOf(bytes) : block.firstKey, count, bytes });
    return former;
  }

  /** The buffers are valid until the next change. */
  encode(): Buffer[] {
    const heads = new ByteWriter();
    heads.number(this.#blocks.length);
    for (const { count, bytes } of this.#blocks) {
      heads.number(count);
      heads.number(bytes.length);
    }
    return [heads.written, ...this.#blocks.map(({ bytes }) => bytes)];
  }

  static decode(content: Buffer): NameTable {
    const table = new NameTable();
    const reader = new ByteReader(content);
    const heads = Array.from({ length: reader.number() }, () => ({ count: reader.number(), length: reader.number() }));
    for (const [at, { count, length }] of heads.entries()) {
      const bytes = ownCopy(content.subarray(reader.position, reader.skip(length)));
      table.#splice(at, 0, [{ firstKey: firstKeyOf(bytes), count, bytes }]);
    }
    return table;
  }

  #blockOf(key: string): number {
    return Math.max(0, firstPosition(this.#blocks.length, (at) => (this.#blocks[at] as Block).firstKey > key) - 1);
  }

  /** Splits a full block, and joins a small one with a small neighbour. */
  #store(at: number, block: Block): void {
    if (block.count > BLOCK_ROWS_MAX) {
      const rows = rowsOf(block);
      this.#splice(at, 1, [blockOf(rows.slice(0, BLOCK_ROWS_MAX / 2)), blockOf(rows.slice(BLOCK_ROWS_MAX / 2))]);
      return;
    }
    this.#splice(at, 1, block.count === 0 ? [] : [block]);
    for (let left = at; left >= Math.max(0, at - 1); left--) {
      const one = this.#blocks[left];
      const other = this.#blocks[left + 1];
      if (one && other && one.count + other.count <= BLOCK_ROWS_MAX / 2)
        this.#splice(left, 2, [blockOf([...rowsOf(one), ...rowsOf(other)])]);
    }
  }

  #splice(at: number, count: number, blocks: readonly Block[]): void {
    for (const block of this.#blocks.splice(at, count, ...blocks)) this.#count(block, -1);
    for (const block of blocks) this.#count(block, 1);
  }

  #count({ count, bytes }: Block, sign: number): void {
    this.size += sign * count;
    this.bytes += sign * bytes.length;
  }
}

/** Reads the rows of a block, beginning at or after a key. */
class RowCursor {
  position = 0;
  /** The beginning of the key before `position`: at least as much as the next row and the sought key share with it. */
  previous: string;
  readonly #bytes: Buffer;

  constructor(bytes: Buffer, key: string) {
    this.#bytes = bytes;
    let matched = 0;
    for (const reader = new ByteReader(bytes); reader.hasMore; this.position = reader.position) {
      let shared = reader.number();
      const length = reader.number();
      const end = reader.skip(length);
      // A row that shares more with its predecessor than the key does is below the key too.
      if (shared <= matched) {
        let at = end - length;
        for (; at < end && bytes[at] === key.charCodeAt(shared); at++) shared++;
        if (shared === key.length || (at < end && (bytes[at] as number) > key.charCodeAt(shared))) break;
        matched = shared;
      }
      reader.skip(reader.number());
    }
    this.previous = key.slice(0, matched);
  }

  next(): Row | undefined {
    if (this.position === this.#bytes.length) return undefined;
    const reader = new ByteReader(this.#bytes);
    reader.skip(this.position);
    const key = this.previous.slice(0, reader.number()) + reader.latin1();
    reader.skip(1);
    const offset = reader.signed();
    const acceptedMs = reader.number();
    const expiresMs = reader.number();
    const row = {
      key,
      offset,
      acceptedMs,
      expiresMs,
      index: reader.number(),
      position: reader.number(),
      bytes: reader.number(),
    };
    this.previous = key;
    this.position = reader.position;
    return row;
  }
}

function encodeRows(rows: readonly Row[], keyBefore: string): Buffer {
  const writer = new ByteWriter();
  let previous = keyBefore;
  for (const { key, offset, acceptedMs, expiresMs, index, position, bytes } of rows) {
    let shared = 0;
    while (shared < previous.length && key.charCodeAt(shared) === previous.charCodeAt(shared)) shared++;
    writer.number(shared);
    writer.latin1(key.slice(shared));
    // The size of the numbers, which a search skips. It takes one byte.
    const sizeAt = writer.length;
    writer.number(0);
    writer.signed(offset);
    for (const value of [acceptedMs, expiresMs, index, position, bytes]) writer.number(value);
    writer.written[sizeAt] = writer.length - sizeAt - 1;
    previous = key;
  }
  return writer.written;
}

function blockOf(rows: readonly Row[]): Block {
  const bytes = ownCopy(encodeRows(rows, ""));
  return { firstKey: firstKeyOf(bytes), count: rows.length, bytes };
}

const firstKeyOf = (bytes: Buffer): string => new RowCursor(bytes, "").next()?.key ?? "";

function rowsOf({ bytes, count }: Block): Row[] {
  const cursor = new RowCursor(bytes, "");
  return Array.from({ length: count }, () => cursor.next() as Row);
}
