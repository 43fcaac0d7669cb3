/** The place of a frame in a segment. */
export interface Place {
  readonly index: number;
  /** The base offset of the frame. */
  readonly offset: number;
  /** The position of the frame in the file, in bytes. */
  readonly position: number;
}

/**
 * A place is saved as four numbers: log index, base offset and position of a frame, and an upper bound of the
 * timestamps in all earlier frames.
 */
const WIDTH = 4;

/**
 * A sparse index of the frames in a segment. For a log index, an offset or a timestamp, it returns a place at or before
 * the wanted frame. A search through the frame headers from there finds the frame. The index can be rebuilt from the
 * segment.
 */
export class OffsetIndex {
  readonly #start: Place;
  readonly #numbers: number[];

  /**
   * @param start the place of the segment's first frame
   * @param numbers the `numbers` of a saved index
   */
  constructor(start: Place, numbers: readonly number[] = []) {
    this.#start = start;
    this.#numbers = [...numbers];
  }

  /** All places as numbers, for saving. */
  get numbers(): readonly number[] {
    return this.#numbers;
  }

  /** Returns the places before a position in the file as numbers, for saving. */
  upTo(position: number): readonly number[] {
    let length = this.#numbers.length;
    while ((this.#numbers[length - 2] ?? -1) >= position) length -= WIDTH;
    return this.#numbers.slice(0, length);
  }

  /**
   * Adds the frame at `place` if it is at least `everyBytes` after the last added frame. The segment's first frame
   * counts as added.
   */
  offer(place: Place, maxTimestampBefore: number, everyBytes: number): void {
    if (place.position - (this.#numbers.at(-2) ?? this.#start.position) < everyBytes) return;
    this.#numbers.push(place.index, place.offset, place.position, maxTimestampBefore);
  }

  /** Removes the places at or after this position in the file. */
  cut(position: number): void {
    while ((this.#numbers.at(-2) ?? -1) >= position) this.#numbers.length -= WIDTH;
  }

  atOrBeforeIndex(index: number): Place {
    return this.#last((entry) => this.#at(entry, 0) <= index);
  }

  /** Returns the first known place after an entry, if there is one. */
  afterIndex(index: number): Place | undefined {
    for (let entry = 0; entry < this.#numbers.length / WIDTH; entry++)
      if (this.#at(entry, 0) > index) return this.atOrBeforeIndex(this.#at(entry, 0));
    return undefined;
  }

  atOrBeforePosition(position: number): Place {
    return this.#last((entry) => this.#at(entry, 2) <= position);
  }

  /**
   * Returns the last known place whose base offset is at most `offset`. The frame that contains `offset` is at this
   * place or after it.
   */
  atOrBeforeOffset(offset: number): Place {
    return this.#last((entry) => this.#at(entry, 1) <= offset);
  }

  /** Returns the last known place before which all frames have timestamps earlier than `timestampMs`. */
  beforeTimestamp(timestampMs: number): Place {
    return this.#last((entry) => this.#at(entry, 3) < timestampMs);
  }

  /**
   * Returns the last place for which `holds` is true, or the place of the segment's first frame if there is none. If
   * `holds` is false for a place, it must also be false for all later places.
   */
  #last(holds: (entry: number) => boolean): Place {
    let low = 0;
    let high = this.#numbers.length / WIDTH;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (holds(middle)) low = middle + 1;
      else high = middle;
    }
    if (low === 0) return this.#start;
    return { index: this.#at(low - 1, 0), offset: this.#at(low - 1, 1), position: this.#at(low - 1, 2) };
  }

  #at(entry: number, column: number): number {
    return this.#numbers[entry * WIDTH + column] ?? 0;
  }
}
