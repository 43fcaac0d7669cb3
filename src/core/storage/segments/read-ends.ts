import type { Place } from "./offset-index.js";
import type { Segment } from "./segment.js";

export type FramePlace = Pick<Place, "index" | "position">;

const ENDS_MAX = 8;

/**
 * The places at which the latest reads and searches of a log have ended. Most reads continue there. From the nearest
 * place of the offset index, they would fetch a part of the previous read again.
 */
export class ReadEnds {
  readonly #ends: Place[] = [];

  add(end: Place): void {
    if (this.#ends.push(end) > ENDS_MAX) this.#ends.shift();
  }

  /** Returns a place in the segment with no record between it and `offset`, if one is known. */
  atOffset(segment: Segment, offset: number): Place | undefined {
    return this.#ends.find((end) => end.offset === offset && end.index > segment.first && end.index <= segment.last);
  }

  /**
   * Returns the place of an entry, if it is known. The read before the first entry of a segment has ended in another
   * file.
   */
  find(segment: Segment, index: number): FramePlace | undefined {
    return index === segment.first ? undefined : this.#ends.find((end) => end.index === index);
  }
}
