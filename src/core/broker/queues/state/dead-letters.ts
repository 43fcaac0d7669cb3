import { LazyMap } from "../../../../base/algorithms/lazy-map.ts";
import type { ByteReader, ByteWriter } from "../../formats/bytes.ts";
import { OffsetSet } from "../../formats/offset-set.ts";
import type { DeadLetter } from "./queue-steps.ts";

/** The number of dead letters whose reason and error are kept, in addition to those that hold a key. */
const DESCRIBED_MAX = 1_000;
/** The approximate size of a job with a history in a snapshot, without its error. */
export const JOB_BYTES = 48;

/**
 * The dead letters of one group and partition that nobody has retried or discarded. An older one takes at most eight
 * bytes.
 */
export class DeadLetters {
  readonly offsets = new OffsetSet();
  readonly #holding = new LazyMap<number, DeadLetter>();
  /** Oldest first. */
  readonly #described = new LazyMap<number, DeadLetter>();
  /** The other dead letters, by their number of attempts. */
  readonly #older = new LazyMap<number, OffsetSet>();
  #holdingBytes = 0;

  /** The dead letters that hold a key. */
  get holding(): ReadonlyMap<number, DeadLetter> {
    return this.#holding;
  }

  get holdingBytes(): number {
    return this.#holdingBytes;
  }

  /** The offsets of the dead letters whose reason, error and time are kept. */
  get described(): number[] {
    return [...this.#holding.keys(), ...this.#described.keys()];
  }

  isDescribed(offset: number): boolean {
    return this.#described.has(offset) || this.#holding.has(offset);
  }

  get(offset: number): DeadLetter | undefined {
    const known = this.#holding.get(offset) ?? this.#described.get(offset);
    if (known !== undefined) return known;
    for (const [attempts, offsets] of this.#older)
      if (offsets.has(offset)) return { attempts, reason: undefined, error: "", timeMs: 0, heldKey: 0 };
    return undefined;
  }

  add(offset: number, letter: DeadLetter): void {
    this.offsets.add(offset);
    if (letter.heldKey !== 0) {
      this.#holding.set(offset, letter);
      this.#holdingBytes += JOB_BYTES + letter.error.length;
    } else this.#described.set(offset, letter);
  }

  /** Drops the descriptions of the oldest dead letters if there are too many. */
  shorten(): void {
    for (const [offset, { attempts }] of this.#described) {
      if (this.#described.size <= DESCRIBED_MAX) return;
      this.#described.delete(offset);
      const older = this.#older.get(attempts) ?? new OffsetSet();
      this.#older.set(attempts, older);
      older.add(offset);
    }
  }

  remove(offset: number): DeadLetter | undefined {
    const letter = this.get(offset);
    if (letter === undefined) return undefined;
    this.offsets.delete(offset);
    if (this.#holding.delete(offset)) this.#holdingBytes -= JOB_BYTES + letter.error.length;
    else if (!this.#described.delete(offset)) {
      const older = this.#older.get(letter.attempts);
      older?.delete(offset);
      if (older?.size === 0) this.#older.delete(letter.attempts);
    }
    return letter;
  }

  write(writer: ByteWriter): void {
    this.offsets.write(writer);
    writer.text(JSON.stringify([...this.#holding, ...this.#described]));
    writer.number(this.#older.size);
    for (const [attempts, offsets] of this.#older) {
      writer.number(attempts);
      offsets.write(writer);
    }
  }

  read(reader: ByteReader): void {
    this.offsets.read(reader);
    for (const [offset, letter] of JSON.parse(reader.text()) as [number, DeadLetter][]) this.add(offset, letter);
    for (let left = reader.number(); left > 0; left--) this.#older.set(reader.number(), new OffsetSet().read(reader));
  }
}
