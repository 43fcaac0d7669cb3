import { crc32 } from "../../../base/algorithms/crc32.ts";
import { readInt64, writeInt64 } from "../../../base/algorithms/int64.ts";
import { type LogIndex, logIndex, replicaId, replicaSetId } from "../../../base/ids.ts";
import type { Clock } from "../../../base/ports.ts";
import type { Files, OpenFile } from "../files.ts";
import { type Note, NoteFile } from "../note-file.ts";
import { logKeyOf, type ReplicaRecord } from "../replica-store.ts";

/** The end of the synced part of a log's segments: the last entry, and the number of the last write group. */
export interface LogEnd {
  readonly index: LogIndex;
  readonly group: number;
}

/** The saved end of one log. After a restart, it can show that the log was cut off; see `LogEnds`. */
export interface EndNote {
  /** The end that was saved before the log was opened, usually by the previous process. */
  readonly last: LogEnd | undefined;
  /** Saves a new end. Does not wait until it is written. */
  write(end: LogEnd): void;
}

/**
 * The size of a slot in the file, in bytes. A slot contains the end of one log: a CRC-32 of the bytes after it, four
 * unused bytes, and four 64-bit numbers (replica set, replica, log index, write group). A free slot contains only
 * zeros.
 */
const SLOT_BYTES = 40;
/** The slots of a block are written together, because a write costs far more than its bytes. */
const BLOCK_BYTES = 100 * SLOT_BYTES;

/**
 * Saves the ends of all logs in one file. If a log is cut off between two entries that follow its last checkpoint, its
 * own files look complete, and only the saved end shows the loss. `NoteFile` explains when a saved end may be outdated.
 */
export class LogEnds {
  readonly #notes: NoteFile;
  /** The position of each log's slot. */
  readonly #positions = new Map<string, number>();
  readonly #free: number[] = [];
  /** The content of the file in its first `#size` bytes, followed by zeros. */
  #bytes: Buffer;
  #size: number;
  /** The positions of the blocks that have to be written. */
  readonly #changed = new Set<number>();

  private constructor(file: OpenFile, clock: Clock, bytes: Buffer) {
    this.#notes = new NoteFile(file, clock, () => this.#takeChanged());
    this.#size = bytes.length - (bytes.length % SLOT_BYTES);
    this.#bytes = Buffer.from(bytes.subarray(0, this.#size));
    for (let position = 0; position < this.#size; position += SLOT_BYTES) {
      const slot = decode(this.#slotAt(position));
      if (slot === undefined) this.#free.push(position);
      else this.#positions.set(logKeyOf(slot.record), position);
    }
  }

  static async open(files: Files, clock: Clock, path: string): Promise<LogEnds> {
    const bytes = await files.readAll(path);
    return new LogEnds(
      await files.open(path, bytes === undefined ? "create" : "write"),
      clock,
      bytes ?? Buffer.alloc(0),
    );
  }

  noteOf(record: ReplicaRecord): EndNote {
    const key = logKeyOf(record);
    const position = this.#positions.get(key);
    return {
      last: position === undefined ? undefined : decode(this.#slotAt(position))?.end,
      write: (end) => encode({ record, end }, this.#change(this.#positions.get(key) ?? this.#allocate(key))),
    };
  }

  /**
   * Frees the slot of a log that is removed. Resolves when that is on disk, because a new log of the same replica would
   * seem cut off by the former end.
   */
  async forget(record: ReplicaRecord): Promise<void> {
    const key = logKeyOf(record);
    const position = this.#positions.get(key);
    if (position === undefined) return;
    this.#positions.delete(key);
    this.#free.push(position);
    this.#change(position).fill(0);
    await this.#notes.sync();
  }

  /** Writes the changed ends and closes the file. */
  async close(): Promise<void> {
    await this.#notes.close();
  }

  #allocate(key: string): number {
    const position = this.#free.pop() ?? this.#size;
    this.#size = Math.max(this.#size, position + SLOT_BYTES);
    if (this.#size > this.#bytes.length) this.#bytes = Buffer.concat([this.#bytes], 2 * this.#size);
    this.#positions.set(key, position);
    return position;
  }

  #slotAt(position: number): Buffer {
    return this.#bytes.subarray(position, position + SLOT_BYTES);
  }

  /** Schedules a write of a slot, and returns its bytes for the caller to change. */
  #change(position: number): Buffer {
    this.#changed.add(position - (position % BLOCK_BYTES));
    this.#notes.changed();
    return this.#slotAt(position);
  }

  /** Returns copies, because slots change while a write is under way. */
  #takeChanged(): Note[] {
    const content = this.#bytes.subarray(0, this.#size);
    const notes = [...this.#changed].map((position) => ({
      bytes: Buffer.from(content.subarray(position, position + BLOCK_BYTES)),
      position,
    }));
    this.#changed.clear();
    return notes;
  }
}

interface Slot {
  readonly record: ReplicaRecord;
  readonly end: LogEnd;
}

function encode({ record, end }: Slot, bytes: Buffer): void {
  bytes.writeUInt32LE(0, 4);
  writeInt64(bytes, 8, record.replicaSetId);
  writeInt64(bytes, 16, record.replicaId);
  writeInt64(bytes, 24, end.index);
  writeInt64(bytes, 32, end.group);
  bytes.writeUInt32LE(crc32(bytes.subarray(4)), 0);
}

/** Returns undefined for a free or damaged slot. A log whose slot is damaged is recovered without its saved end. */
function decode(bytes: Buffer): Slot | undefined {
  if (bytes.readUInt32LE(0) !== crc32(bytes.subarray(4))) return undefined;
  const record = { replicaSetId: replicaSetId(readInt64(bytes, 8)), replicaId: replicaId(readInt64(bytes, 16)) };
  return { record, end: { index: logIndex(readInt64(bytes, 24)), group: readInt64(bytes, 32) } };
}
