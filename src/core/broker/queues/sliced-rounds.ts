import type { Clock } from "../../../base/ports.js";

/** The time after which a round lets the event loop deliver jobs and answer other brokers. */
const SLICE_MS = 2;

/**
 * Visits items in rounds, and pauses between them. The tick of a partition with a large backlog takes milliseconds, and
 * a broker can lead hundreds of these.
 */
export class SlicedRounds<Item> {
  readonly #clock: Pick<Clock, "monotonicMs" | "soon">;
  readonly #visit: (item: Item) => void;
  /** The items that the present round has not visited yet, the next one last. */
  #left: Item[] = [];

  constructor(clock: Pick<Clock, "monotonicMs" | "soon">, visit: (item: Item) => void) {
    this.#clock = clock;
    this.#visit = visit;
  }

  /** Begins a round, unless the previous one is still under way. */
  begin(items: Iterable<Item>): void {
    if (this.#left.length > 0) return;
    this.#left = [...items].reverse();
    this.#continue();
  }

  #continue(): void {
    const untilMs = this.#clock.monotonicMs() + SLICE_MS;
    while (this.#left.length > 0) {
      if (this.#clock.monotonicMs() >= untilMs) return this.#clock.soon(() => this.#continue());
      this.#visit(this.#left.pop() as Item);
    }
  }
}
