import { Slots } from "../../base/algorithms/slots.js";
import type { Timer } from "../../base/ports.js";
import type { Replica } from "../../replica/replica-ports.js";
import { findState } from "../partition/partition-state.js";
import { partitionFolder } from "./objects/object-names.js";
import { Pages } from "./objects/pages.js";
import type { StoredPart } from "./state/stored-part.js";
import { TierState } from "./state/tier-state.js";
import { type TierReport, tierLimits } from "./tiers-port.js";
import type { TierServices } from "./upload/tier-services.js";
import { TieredReplica } from "./upload/tiered-replica.js";

export interface LocalTiersOptions extends Omit<TierServices, "pages" | "transfers" | "stopped"> {
  readonly replicas: () => Iterable<Replica>;
  readonly isDiskLow: () => boolean;
  readonly periodMs: number;
}

/** The tiered partitions of one broker. */
export class LocalTiers {
  readonly services: TierServices;
  readonly #options: LocalTiersOptions;
  readonly #replicas = new WeakMap<Replica, TieredReplica>();
  readonly #stopped = new AbortController();
  #timer: Timer | undefined;

  constructor(options: LocalTiersOptions) {
    this.#options = options;
    this.services = { ...options, pages: new Pages(options.store), transfers: new Slots(tierLimits.transfers), stopped: this.#stopped.signal };
  }

  start(): void {
    this.#timer = this.#options.clock.every(this.#options.periodMs, () => this.#tick());
  }

  stop(): void {
    this.#timer?.cancel();
    this.#stopped.abort();
  }

  /** Undefined unless this broker leads the partition, and it is or was tiered. */
  reportOf(replica: Replica): TierReport | undefined {
    return this.#replicas.get(replica)?.leader?.report;
  }

  /** Has a part checked and repaired, because a read of it has failed. */
  suspect(replica: Replica, part: StoredPart): void {
    this.#replicas.get(replica)?.leader?.suspect(part);
  }

  #tick(): void {
    const { view, replicas, isDiskLow } = this.#options;
    // After a restart, the view has the settings of an old snapshot until it is ready.
    if (!view.ready) return;
    for (const replica of replicas()) {
      const found = view.partitionOf(replica.replicaSetId);
      if (found === undefined || replica.failure !== undefined) continue;
      const [{ topic }, { partition }] = [found, found.partition];
      if (topic.settings.tiered === undefined && findState(replica, TierState)?.isEmpty !== false) continue;
      const tiered = this.#replicas.get(replica) ?? new TieredReplica({ services: this.services, replica, folder: partitionFolder(topic.topicId, partition) });
      this.#replicas.set(replica, tiered);
      tiered.tick(topic, partition, isDiskLow());
    }
  }
}
