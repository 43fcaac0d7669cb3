import { assert } from "../../../base/assert.ts";
import type { ReplicaSetId } from "../../../base/ids.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import type {
  LeadershipClass,
  LedPartition,
  ModuleLeadership,
  ModuleServices,
  PartitionModule,
} from "./partition-module.ts";
import { PartitionState } from "./partition-state.ts";

export interface ModuleLeadershipsOptions extends ModuleServices {
  readonly replicaOf: (id: ReplicaSetId) => Replica | undefined;
}

/** Starts the `ModuleLeadership` objects of the partitions that this broker leads. A module without state has none. */
export class ModuleLeaderships {
  readonly #options: ModuleLeadershipsOptions;
  readonly #modules: readonly PartitionModule[];

  constructor(options: ModuleLeadershipsOptions, modules: readonly PartitionModule[]) {
    this.#options = options;
    this.#modules = modules;
    options.view.watch(({ leaders }) => {
      for (const id of leaders) this.#leaderChanged(options.replicaOf(id));
    });
  }

  /**
   * Returns the leadership object of one module for the replica's current term, and creates it at first use. The
   * replica must belong to a partition and be serving.
   */
  of<Led extends ModuleLeadership>(replica: Replica, leadershipClass: LeadershipClass<Led>): Led {
    const { leadership } = replica;
    return (
      leadership.find(leadershipClass) ??
      leadership.state(leadershipClass, () => new leadershipClass(this.#ledPartition(replica), this.#options))
    );
  }

  /**
   * Like `of`, but returns undefined if this broker does not serve the partition, or if no leadership object of the
   * module was created in this term.
   */
  ifUsed<Led extends ModuleLeadership>(replica: Replica, leadershipClass: LeadershipClass<Led>): Led | undefined {
    return replica.serving ? replica.leadership.find(leadershipClass) : undefined;
  }

  /**
   * Calls the module's `tick` for a partition, if this broker leads the partition and the partition has state of the
   * module.
   */
  tick(module: PartitionModule, replica: Replica): void {
    if (replica.serving) this.#ifHasState(module, replica)?.tick?.();
  }

  #leaderChanged(replica: Replica | undefined): void {
    if (replica?.serving) for (const module of this.#modules) this.#ifHasState(module, replica);
  }

  #ifHasState(module: PartitionModule, replica: Replica): ModuleLeadership | undefined {
    const { leadershipClass } = module;
    return leadershipClass !== undefined && hasStateOf(module, replica) ? this.of(replica, leadershipClass) : undefined;
  }

  #ledPartition(replica: Replica): LedPartition {
    const { replicaSetId, leadership, machine } = replica;
    assert(machine instanceof PartitionState, "modules belong to partitions");
    const found = this.#options.view.partitionOf(replicaSetId);
    const name =
      found === undefined ? `replica set ${replicaSetId}` : `${found.topic.name}/${found.partition.partition}`;
    return { name, leadership, replica, states: machine };
  }
}

const hasStateOf = (module: PartitionModule, { machine }: Replica): boolean =>
  machine instanceof PartitionState && machine.hasStateOf(module);
