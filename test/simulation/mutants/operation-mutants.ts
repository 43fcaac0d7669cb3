import { leftTo, type Mutant, mutantsOf } from "./mutant.ts";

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
  leftTo(
    "test/core/cluster/moves.test.ts",
    mutant("a configuration from before the switch completes a move", [
      "core/cluster/moves/plan-steps.ts",
      "committedBasis < switchedAt",
      "false",
    ]),
  ),
  leftTo(
    "test/simulation/scenarios/rebuilds.slow.test.ts",
    mutant("a rebuild gives up its receiver at the first stall", [
      "core/cluster/rebuild/plan-rebuild.ts",
      "!failedReceivers.has(id)",
      "hasRoom(id)",
    ]),
  ),
];
