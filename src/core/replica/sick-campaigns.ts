import type { DiskHealth } from "../../base/cluster/disk-health.ts";
import type { NodeId } from "../../base/ids.ts";
import type { LocalReplica } from "./replica.ts";

interface SickCampaignsOptions {
  readonly self: NodeId;
  readonly electionTicks: number;
  readonly diskHealthOf: (nodeId: NodeId) => DiskHealth;
  readonly isDown: (nodeId: NodeId) => boolean;
}

/** The other replicas campaign within two election timeouts. */
const TIMEOUTS_WAITED = 2;

/**
 * Delays each campaign of a broker with a sick disk until the replicas on healthy disks have had their turn. The sick
 * broker still votes, and wins if no other replica can.
 */
export class SickCampaigns {
  readonly #options: SickCampaignsOptions;
  readonly #waitedTicks = new WeakMap<LocalReplica, number>();

  constructor(options: SickCampaignsOptions) {
    this.#options = options;
  }

  /** Whether the replica must skip this tick, because the tick would start a campaign. */
  skipsTick(replica: LocalReplica): boolean {
    const { self, electionTicks, diskHealthOf } = this.#options;
    if (diskHealthOf(self) === "healthy") return false;
    if (!replica.consensus.isCampaignDue || !this.#hasHealthyRival(replica)) {
      this.#waitedTicks.delete(replica);
      return false;
    }
    const waitedTicks = this.#waitedTicks.get(replica) ?? 0;
    this.#waitedTicks.set(replica, waitedTicks + 1);
    return waitedTicks < TIMEOUTS_WAITED * electionTicks;
  }

  /**
   * Ends the wait of a new replica for a preferred leader whose disk has become sick since the replica was opened.
   * Before the first term, `peer-down` has no other effect.
   */
  passOverSickLeader(replica: LocalReplica): void {
    const { self, diskHealthOf } = this.#options;
    if (replica.term > 0 || diskHealthOf(self) !== "healthy") return;
    const [preferred] = replica.configuration.voters;
    if (preferred !== undefined && diskHealthOf(preferred.nodeId) !== "healthy")
      replica.step({ kind: "peer-down", nodeId: preferred.nodeId });
  }

  /** A replica with a newer log than a candidate's may be the only one that can win. */
  #hasHealthyRival({ configuration, consensus }: LocalReplica): boolean {
    const { self, diskHealthOf, isDown } = this.#options;
    if (consensus.blocksCandidate && diskHealthOf(self) === "full") return false;
    return configuration.voters.some(({ nodeId }) => !isDown(nodeId) && diskHealthOf(nodeId) === "healthy");
  }
}
