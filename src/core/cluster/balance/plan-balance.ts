import { unreachable } from "../../../base/assert.js";
import { balanceLeaders } from "./balance-leaders.js";
import { balanceReplicas } from "./balance-replicas.js";
import type { BalanceGoal, BalanceInput, PlannedMove, Steps } from "./balance-types.js";
import { Draft } from "./draft.js";
import { relieveDisks } from "./relieve-disks.js";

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
