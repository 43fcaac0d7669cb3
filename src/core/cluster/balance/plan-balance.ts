import { unreachable } from "../../../base/assert.ts";
import { balanceReplicas } from "./balance-replicas.ts";
import type { BalanceGoal, BalanceInput, PlannedMove, Steps } from "./balance-types.ts";
import { Draft, type Holder, isChanged, type Row } from "./draft.ts";
import { AIM, countExcess, TOLERANCE } from "./fair-shares.ts";
import { relieveDisks } from "./relieve-disks.ts";

/**
 * Returns the moves for a goal. Equal inputs give equal plans, and the cluster that results from a plan to rebalance
 * gives an empty one. No move puts more replicas of a partition on one machine, or exceeds the room of a broker. A move
 * puts more into one rack only to take one off a shared machine. Any first part of the plan keeps these rules too.
 */
export function* planBalance(input: BalanceInput, goal: BalanceGoal): Steps<PlannedMove[]> {
  const draft = yield* Draft.of(input);
  switch (goal.kind) {
    case "rebalance":
    case "share": {
      const receivers = draft.holders.filter(
        ({ nodeId }) => goal.kind === "rebalance" || goal.receivers.includes(nodeId),
      );
      yield* balanceReplicas(draft, receivers);
      yield* balanceLeaders(draft, receivers);
      break;
    }
    case "relieve":
      yield* relieveDisks(draft, goal.excessBytes);
      break;
    default:
      unreachable(goal);
  }
  return yield* draft.moves();
}

/** Limits the time of a plan. */
const SWEEPS_MAX = 50;

/**
 * Evens out the preferred leaders if one of `receivers` is outside the tolerance. This copies nothing. A partition that
 * the draft has not changed yet gets another preferred leader only among `receivers`.
 */
function* balanceLeaders(draft: Draft, receivers: readonly Holder[]): Steps {
  const share = draft.holders.reduce((sum, { leaders }) => sum + leaders, 0) / draft.holders.length;
  const isWithin = (part: number, { leaders }: Holder): boolean => countExcess(leaders, share, part) === 0;
  const hasMoves = draft.rows.some(isChanged);
  if (!hasMoves && receivers.every((holder) => isWithin(TOLERANCE, holder))) return;
  const mayReceive = new Set(receivers);

  function* sweep(isOpen: (row: Row) => boolean): Steps<boolean> {
    if (draft.holders.every((holder) => isWithin(AIM, holder))) return false;
    let hasChanged = false;
    for (const row of draft.rows) {
      yield;
      if (!isOpen(row)) continue;
      const leader = row.holders[0] as Holder;
      const best = row.holders.reduce((least, holder) =>
        holder.leaders < least.leaders && (mayReceive.has(holder) || isChanged(row)) ? holder : least,
      );
      const isNeeded =
        (leader.leaders > share && !isWithin(AIM, leader)) || (best.leaders < share && !isWithin(AIM, best));
      if (leader.leaders - best.leaders < 2 || !isNeeded) continue;
      draft.prefer(row, best);
      hasChanged = true;
    }
    return hasChanged;
  }

  // Partitions that move anyway come first, because their change needs no further move.
  for (const isOpen of [isChanged, () => true])
    for (let count = 0; count < SWEEPS_MAX; count++) if (!(yield* sweep(isOpen))) break;
}
