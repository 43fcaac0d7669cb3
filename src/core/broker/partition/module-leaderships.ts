import { assert } from "../../../base/assert.js";
import type { ReplicaSetId, Term } from "../../../base/ids.js";
import type { Replica } from "../../replica/replica-ports.js";
import type {
  LeadershipClass,
  LedPartition,
  ModuleLeadership,
  ModuleServices,
  PartitionModule,
} from "./partition-module.js";
import { PartitionState } from "./partition-state.js";

export interface ModuleLeadershipsOptions extends ModuleServices {
  readonly replicaOf: (id: ReplicaSetId) => Replica | undefined;
}

/**
 * Creates and keeps the `ModuleLeadership` objects of the partitions that this broker leads. A partition that uses no
 * module has none.
 */
export class ModuleLeaderships {
  readonly #options: ModuleLeadershipsOptions;
  readonly #modules: readonly PartitionModule[];
  readonly #led = new WeakMap<Replica, Led>();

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
  of<Leadership extends ModuleLeadership>(replica: Replica, leadershipClass: LeadershipClass<Leadership>): Leadership {
    const led = this.#ledBy(replica);
    for (const leadership of led.leaderships) if (leadership instanceof leadershipClass) return leadership;
    const leadership = new leadershipClass(led, this.#options);
    led.leaderships.push(leadership);
    return leadership;
  }

  /**
   * Like `of`, but returns undefined if this broker does not serve the partition, or if no leadership object of the
   * module was created in this term.
   */
  ifUsed<Leadership extends ModuleLeadership>(
    replica: Replica,
    leadershipClass: LeadershipClass<Leadership>,
  ): Leadership | undefined {
    const led = this.#led.get(replica);
    if (!replica.serving || led?.term !== replica.term) return undefined;
    for (const leadership of led.leaderships) if (leadership instanceof leadershipClass) return leadership;
    return undefined;
  }

  /**
   * Calls the module's `tick` for a partition, if this broker leads the partition and the partition has state of the
   * module.
   */
  tick(module: PartitionModule, replica: Replica): void {
    if (replica.serving) this.#ifHasState(module, replica)?.tick?.();
  }

  #leaderChanged(replica: Replica | undefined): void {
    if (replica === undefined) return;
    if (!replica.serving) this.#led.delete(replica);
    else for (const module of this.#modules) this.#ifHasState(module, replica);
  }

  #ifHasState(module: PartitionModule, replica: Replica): ModuleLeadership | undefined {
    const { leadershipClass } = module;
    return leadershipClass !== undefined && hasStateOf(module, replica) ? this.of(replica, leadershipClass) : undefined;
  }

  #ledBy(replica: Replica): Led {
    const known = this.#led.get(replica);
    if (known?.term === replica.term) return known;
    const found = this.#options.view.partitionOf(replica.replicaSetId);
    const led = new Led(
      replica,
      found === undefined ? `replica set ${replica.replicaSetId}` : `${found.topic.name}/${found.partition.partition}`,
    );
    this.#led.set(replica, led);
    return led;
  }
}

class Led implements LedPartition {
  readonly name: string;
  readonly replica: Replica;
  readonly term: Term;
  readonly states: PartitionState;
  readonly leaderships: ModuleLeadership[] = [];

  constructor(replica: Replica, name: string) {
    assert(replica.machine instanceof PartitionState, "modules belong to partitions");
    this.name = name;
    this.replica = replica;
    this.term = replica.term;
    this.states = replica.machine;
  }

  get isLed(): boolean {
    return this.replica.serving && this.replica.term === this.term;
  }
}

const hasStateOf = (module: PartitionModule, { machine }: Replica): boolean =>
  machine instanceof PartitionState && machine.hasStateOf(module);
