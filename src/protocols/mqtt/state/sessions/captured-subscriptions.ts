/** Copies subscriptions at the start of a snapshot, which is then encoded while they change. */
import type { Grant } from "../../model/subscription.ts";
import type { MatchList, Subscription } from "./match-list.ts";

/**
 * The index of a list, the grant, and the position in each of the list's tracks if it has any. 0 stands for the oldest
 * offset.
 */
export type SubscriptionRow = [list: number, grant: Grant, ...positions: number[]];

/** The subscriptions of a snapshot in progress, as they were at its beginning. Most of them need no object. */
export class CapturedSubscriptions {
  readonly #indexOf: (list: MatchList) => number;
  readonly #lists: MatchList[] = [];
  readonly #grants: Grant[] = [];
  readonly #positions: (number[] | undefined)[] = [];
  /** The place of each subscriber's first subscription in the three columns. */
  readonly #starts: number[] = [];

  /** @param indexOf called only by `rowsOf` */
  constructor(indexOf: (list: MatchList) => number) {
    this.#indexOf = indexOf;
  }

  /** Copies the subscriptions of one subscriber, and returns its number for `rowsOf`. */
  add(subscriptions: Iterable<Subscription>): number {
    this.#starts.push(this.#lists.length);
    for (const subscription of subscriptions) {
      this.#lists.push(subscription.list);
      this.#grants.push(subscription.grant);
      this.#positions.push(positionsOf(subscription));
    }
    return this.#starts.length - 1;
  }

  rowsOf(subscriber: number): SubscriptionRow[] {
    const start = this.#starts[subscriber] as number;
    return this.#lists
      .slice(start, this.#starts[subscriber + 1])
      .map((list, at) => [
        this.#indexOf(list),
        this.#grants[start + at] as Grant,
        ...(this.#positions[start + at] ?? []),
      ]);
  }
}

/** Leaves out the zeros at the end. */
function positionsOf(subscription: Subscription): number[] | undefined {
  const { tracks } = subscription.list;
  let count = tracks.length;
  while (count > 0 && tracks[count - 1]?.positions?.has(subscription) !== true) count--;
  return count === 0 ? undefined : tracks.slice(0, count).map(({ positions }) => positions?.get(subscription) ?? 0);
}
