import { sumOf } from "../../base/algorithms/sum-of.ts";
import type { StoreCounts, TierSizes } from "../../base/topics/tier-sums.ts";
import { storedParts } from "../../core/broker/tiers/state/needs.ts";
import type { TierReport } from "../../core/broker/tiers/tiers-port.ts";
import type { TopicInfo } from "../../core/cluster/view.ts";
import type { DamagedObject, StoreReport } from "../../core/links/broker-report.ts";
import type { Replica } from "../../core/replica/replica-ports.ts";

export interface MeasuredStore {
  readonly reportOf: (replica: Replica) => TierReport | undefined;
  readonly counts: () => StoreCounts;
  readonly uploadAfterMs: number;
}

const DAMAGED_MAX = 100;
const FAILURE_LENGTH_MAX = 500;

/** Measures the tiered partitions that a broker leads, for one report. */
export class TierMeter {
  readonly #store: MeasuredStore | undefined;
  readonly #damaged: DamagedObject[] = [];
  #failure: TierReport["failure"];

  constructor(store: MeasuredStore | undefined) {
    this.#store = store;
  }

  /**
   * Undefined if tiering is off and the store has nothing. The sizes come from the replicated state, which a broker
   * without a store has too.
   */
  measure(replica: Replica, { name: topic, settings }: TopicInfo, partition: number): TierSizes | undefined {
    if (settings.tiered === undefined) return undefined;
    const { lagBytes = 0, lagMs = 0, failure, damaged = [] } = this.#store?.reportOf(replica) ?? {};
    if (failure !== undefined && failure.forMs >= (this.#failure?.forMs ?? 0)) this.#failure = failure;
    for (const object of damaged.slice(0, DAMAGED_MAX - this.#damaged.length))
      this.#damaged.push({ topic, partition, ...object });
    const parts = storedParts(replica);
    if (!settings.tiered && parts.length === 0) return undefined;
    return {
      storedBytes: sumOf(parts, ({ bytes }) => bytes),
      objects: sumOf(parts, ({ objects }) => objects),
      lagBytes,
      lagMs,
    };
  }

  /** Covers the partitions that were measured. Null without a store. */
  report(): StoreReport | null {
    if (this.#store === undefined) return null;
    const { counts, uploadAfterMs } = this.#store;
    const { message = "", forMs = 0 } = this.#failure ?? {};
    return {
      counts: counts(),
      uploadAfterMs,
      failure: message.slice(0, FAILURE_LENGTH_MAX),
      failingMs: forMs,
      damaged: this.#damaged,
    };
  }
}
