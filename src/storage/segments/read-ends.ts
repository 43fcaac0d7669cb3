import type { Place } from "./offset-index.js";
import type { Segment } from "./segment.js";

export type FramePlace = Pick<Place, "index" | "position">;

const ENDS_MAX = 8;

/**
 * The places at which the latest reads of a log have ended. Most reads continue there. From the nearest place of the offset index, they would fetch a part of
 * the previous read again.
 */
export class ReadEnds {
  readonly #ends: FramePlace[] = [];

  add(end: FramePlace): void {
    if (this.#ends.push(end) > ENDS_MAX) this.#ends.shift();
  }

  /** Returns the place of an entry, if it is known. The read before the first entry of a segment has ended in another file. */
  find(segment: Segment, index: number): FramePlace | undefined {
    return index === segment.first ? undefined : this.#ends.find((end) => end.index === index);
  }
}
