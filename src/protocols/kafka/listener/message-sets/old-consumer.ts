import type { Offset } from "../../../../base/ids.ts";

interface Place {
  readonly topicId: string;
  readonly partition: number;
  readonly offset: Offset;
}

/** A forgotten gap costs one more fetch. */
const GAPS_MAX = 100_000;

/**
 * Does for a connection with Fetch 0 to 3 what newer clients do themselves. These formats have no control records, so
 * the broker remembers a gap, and continues after it when the client repeats its offset.
 */
export class OldConsumer {
  /** For each partition, the newest range of offsets without records. */
  readonly #gaps = new Map<string, { readonly from: Offset; readonly to: Offset }>();
  #fetches = 0;

  /**
   * Moves offsets past known gaps. The partitions take turns in being first, because most of these clients expect no
   * limit for a whole response.
   */
  arrange<Wanted extends Place>(wanted: readonly Wanted[]): Wanted[] {
    const first = this.#fetches++ % Math.max(1, wanted.length);
    return [...wanted.slice(first), ...wanted.slice(0, first)].map((place) => {
      const gap = this.#gaps.get(keyOf(place));
      return gap?.from === place.offset ? { ...place, offset: gap.to } : place;
    });
  }

  /** Notes that there are no records from an arranged place to before `to`. */
  noteGap(place: Place, to: Offset): void {
    const known = this.#gaps.get(keyOf(place));
    if (this.#gaps.size >= GAPS_MAX) this.#gaps.clear();
    this.#gaps.set(keyOf(place), { from: known?.to === place.offset ? known.from : place.offset, to });
  }
}

const keyOf = ({ topicId, partition }: Place): string => `${topicId}/${partition}`;
