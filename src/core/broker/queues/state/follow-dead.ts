import type { GroupState } from "./group-state.ts";
import type { FollowDeadStep } from "./queue-steps.ts";
import { followsSource } from "./tried-jobs.ts";

/**
 * Changes nothing while workers use the group. A finished job never becomes a dead letter, because its record may be
 * gone.
 */
export function followDead(group: GroupState, { held, retried, freed }: FollowDeadStep, nextOffset: number): void {
  if (!group.isUnworked || !group.isOrdered) return;
  const { dead } = group;
  for (const offset of freed) if (dead.holding.has(offset)) dead.remove(offset);
  for (const offset of retried) {
    if (!dead.holding.has(offset)) continue;
    dead.remove(offset);
    group.reopen(offset, offset + 1);
    group.totals.revived += 1;
  }
  for (const { offset, ...letter } of held) {
    if (offset >= nextOffset || !(group.isUntouched(offset) || followsSource(group.tried.get(offset))) || group.isFull)
      continue;
    group.tried.delete(offset);
    dead.add(offset, letter);
    group.finish(offset, offset + 1, "deadLettered");
  }
}
