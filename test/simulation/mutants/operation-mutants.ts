import { type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("operations");

export const operationMutants: readonly Mutant[] = [
  mutant("a replica is deleted as soon as the metadata has switched", [
    "core/cluster/metadata/partition-move.ts",
    ", ...move.leaving]",
    "]",
  ]),
  mutant("a move is complete before the voters have changed", [
    "core/cluster/moves/plan-steps.ts",
    "report !== undefined && isSwitched(one, report)",
    "move.switchedAt !== undefined",
  ]),
  mutant("a broker with old metadata deletes a new replica", [
    "core/cluster/metadata/replica-ids.ts",
    "return id < this.#nextReplicaId;",
    "return true;",
  ]),
  mutant("a replica that has moved away is kept", [
    "core/cluster/reconciler.ts",
    "state.isMovedAway(id, stored)",
    "false",
  ]),
];
