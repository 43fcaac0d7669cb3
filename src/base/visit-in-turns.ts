import type { Clock } from "./ports.js";

const ITEMS_PER_TURN = 2_000;

/**
 * Visits the first items at once, and the others in later turns of the event loop, so that a check of 100,000
 * connections delays no request.
 */
export function visitInTurns<Item>(
  clock: Clock,
  items: Iterator<Item>,
  visit: (item: Item) => void,
  done?: () => void,
): void {
  for (let count = 0; count < ITEMS_PER_TURN; count++) {
    const next = items.next();
    if (next.done === true) return done?.();
    visit(next.value);
  }
  clock.soon(() => visitInTurns(clock, items, visit, done));
}
