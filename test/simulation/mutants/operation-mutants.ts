import { leftTo, type Mutant, mutantsOf } from "./mutant.js";

const mutant = mutantsOf("operations");

export const operationMutants: readonly Mutant[] = [
  mutant("a replica is deleted as soon as the metadata has switched", ["cluster/metadata/partition-move.js", ", ...move.leaving]", "]"]),
  mutant("a move is complete before the voters have changed", [
    "cluster/moves/plan-steps.js",
    "report !== undefined && isSwitched(one, report)",
    "move.switchedAt !== undefined",
  ]),
  mutant("a broker with old metadata deletes a new replica", ["cluster/metadata/replica-ids.js", "return id < this.#nextReplicaId;", "return true;"]),
  mutant("a replica that has moved away is kept", ["cluster/reconciler.js", "state.isMovedAway(id, stored)", "false"]),
  leftTo(
    "test/cluster/moves.test.ts",
    mutant("a configuration from before the switch completes a move", ["cluster/moves/plan-steps.js", "committedBasis < switchedAt", "false"]),
  ),
];
