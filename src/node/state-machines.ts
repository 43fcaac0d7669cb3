import type { ReplicaSetId } from "../base/ids.ts";
import type { Scheduler } from "../base/scheduler/scheduler.ts";
import { PartitionState } from "../core/broker/partition/partition-state.ts";
import type { FoundingRecord } from "../core/cluster/formation/cluster-membership.ts";
import { MetadataMachine } from "../core/cluster/metadata/metadata-machine.ts";
import type { ReplicaManagerOptions } from "../core/replica/replica-manager-options.ts";
import { type ReplicaSetKind, replicaSetKind } from "../core/replica/replica-set-kind.ts";
import { installedModules, installedSections } from "../installed/state.ts";

type MachineFor = ReplicaManagerOptions["machineFor"];

export const createMetadata = (founding: FoundingRecord, scheduler?: Scheduler): MetadataMachine =>
  new MetadataMachine(founding, installedSections, scheduler);

export const createPartitionState = (historyOf?: PartitionState["historyOf"], scheduler?: Scheduler): PartitionState =>
  new PartitionState(installedModules, historyOf, scheduler);

/** Returns the function that gives each replica set its state machine and the policy for cutting its log. */
export function stateMachines(
  metadata: MetadataMachine,
  historyOf: PartitionState["historyOf"],
  scheduler: Scheduler,
): MachineFor {
  const kinds: Record<ReplicaSetKind, () => ReturnType<MachineFor>> = {
    // The cluster metadata always has the same state machine object, because many parts of the broker read from this
    // object. When the replica opens, it restores the state of the object.
    metadata: () => ({ machine: metadata, cutPolicy: "state" }),
    partition: () => ({ machine: createPartitionState(historyOf, scheduler), cutPolicy: "records" }),
  };
  return (id: ReplicaSetId) => kinds[replicaSetKind(id)]();
}
