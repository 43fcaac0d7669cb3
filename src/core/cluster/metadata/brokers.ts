import { decodeListeners, type EncodedListeners, encodeListeners } from "../../../base/cluster/listener-addresses.ts";
import { QuireError } from "../../../base/errors.ts";
import { FIRST_FEATURE_LEVEL } from "../../../base/feature-level.ts";
import { METADATA_REPLICA_SET, type NodeId, type ReplicaId } from "../../../base/ids.ts";
import { limits } from "../../../base/limits.ts";
import { brokerNotFound, brokerRemoved } from "../../../base/refusals.ts";
import type { BrokerState } from "../broker-info.ts";
import type { FoundingRecord } from "../formation/cluster-membership.ts";
import type { FoundingPeer } from "../formation/peer-list.ts";
import type { BrokerInfo, BrokerRegistration } from "../view.ts";
import { checkDomainsStay, checkEnoughStay, checkSuccessor } from "./check-leaving.ts";
import { raisedMeanwhile } from "./cluster-feature-level.ts";
import { type Applied, type ApplyContext, type MetadataSection, NO_CHANGE } from "./metadata-section.ts";
import { wasAppendedWith } from "./replayed-level.ts";

export interface StoredBroker extends BrokerInfo {
  readonly metadataReplicaId: ReplicaId;
}

/**
 * Registers a new broker, or new addresses, a new rack or a new disk of a known broker. For a new disk, all replicas of
 * the broker are replaced by new ones.
 */
interface RegisterBroker {
  readonly kind: "register-broker";
  readonly broker: BrokerInfo & EncodedListeners;
  /**
   * The cluster's feature level when the controller checked that the broker supports it. Absent for level 1. The
   * command is refused if the level has been raised since the check.
   */
  readonly featureLevel?: number;
}

interface SetBrokerState {
  readonly kind: "set-broker-state";
  readonly nodeId: NodeId;
  readonly state: BrokerState;
  readonly successor?: NodeId;
  /** Refuses a removal that leaves too few machines or racks. Absent below feature level 9. */
  readonly keepsDomains?: true;
}

/**
 * Chooses the brokers that should vote on the metadata. The controller then changes the configuration of the metadata's
 * replica set.
 */
interface SetMetadataVoters {
  readonly kind: "set-metadata-voters";
  readonly voters: readonly NodeId[];
}

/** Deletes a leaving broker that nothing depends on any more. */
interface RemoveBroker {
  readonly kind: "remove-broker";
  readonly nodeId: NodeId;
}

interface SavedBrokers {
  readonly brokers: readonly (StoredBroker & EncodedListeners)[];
  readonly retired: readonly (readonly [string, NodeId])[];
  /** Absent while the founders are the voters. */
  readonly voters?: readonly NodeId[];
  /** Absent until a broker is removed. */
  readonly removed?: readonly string[];
  /** Absent until a founder is removed, and below feature level 9. */
  readonly formerFounders?: readonly (readonly [NodeId, string])[];
}

const BROKERS_CHANGED = { ...NO_CHANGE, brokers: true };
const MEMBERS_CHANGED = { ...BROKERS_CHANGED, replicaSets: [METADATA_REPLICA_SET] };

export class Brokers implements MetadataSection {
  readonly #brokers = new Map<NodeId, StoredBroker>();
  /**
   * The incarnations of replaced disks, each with its broker's node id. A broker with one of these incarnations cannot
   * register.
   */
  readonly #retired = new Map<string, NodeId>();
  /** The incarnations of all disks that removed brokers have had. */
  readonly #removed = new Set<string>();
  readonly #founders: readonly FoundingPeer[];
  /** The peer address that each removed founder had in the end. A later broker with its node id does not change it. */
  #formerFounders = new Map<NodeId, string>();
  #voters: readonly NodeId[] | undefined;

  constructor({ founders }: FoundingRecord) {
    this.#founders = founders;
    for (const { replicaId: metadataReplicaId, ...broker } of founders)
      this.#brokers.set(broker.nodeId, { ...broker, metadataReplicaId });
  }

  readonly commands = {
    "register-broker": (
      { broker: encoded, featureLevel = FIRST_FEATURE_LEVEL }: RegisterBroker,
      context: ApplyContext,
    ): Applied<BrokerRegistration> => {
      const broker = decodeListeners(encoded);
      const former = this.#brokers.get(broker.nodeId);
      this.#checkIncarnation(broker);
      if (featureLevel < context.sections.featureLevel.level) throw raisedMeanwhile(broker.nodeId);
      if (former?.incarnation !== broker.incarnation) return this.#registerDisk(broker, former, context);
      this.#brokers.set(broker.nodeId, { ...withoutOptional(former), ...broker });
      return { result: { metadataReplicaId: former.metadataReplicaId }, change: BROKERS_CHANGED };
    },
    "set-broker-state": (command: SetBrokerState, context: ApplyContext): Applied<undefined> =>
      this.#setState(command, context),
    "set-metadata-voters": (command: SetMetadataVoters): Applied<undefined> => this.#setVoters(command),
    "remove-broker": (command: RemoveBroker, context: ApplyContext): Applied<undefined> =>
      this.#remove(command, context),
  };

  get all(): ReadonlyMap<NodeId, StoredBroker> {
    return this.#brokers;
  }

  /**
   * The brokers that should vote on the metadata. The configuration of the metadata's replica set follows a change with
   * a delay.
   */
  get voters(): readonly NodeId[] {
    return this.#voters ?? this.#founders.map(({ nodeId }) => nodeId);
  }

  /** All founders, including removed ones, at their last known addresses. */
  get founders(): readonly FoundingPeer[] {
    return this.#founders.map(({ nodeId, peerAddress }) => ({
      nodeId,
      peerAddress: this.#formerFounders.get(nodeId) ?? this.#brokers.get(nodeId)?.peerAddress ?? peerAddress,
    }));
  }

  isRemoved(incarnation: string): boolean {
    return this.#removed.has(incarnation);
  }

  isRetired(incarnation: string): boolean {
    return this.#retired.has(incarnation);
  }

  save(): SavedBrokers {
    return {
      brokers: [...this.#brokers.values()].map(encodeListeners),
      retired: [...this.#retired],
      ...(this.#voters !== undefined && { voters: this.#voters }),
      ...(this.#removed.size > 0 && { removed: [...this.#removed] }),
      ...(this.#formerFounders.size > 0 && { formerFounders: [...this.#formerFounders] }),
    };
  }

  restore({ brokers, retired, voters, removed = [], formerFounders }: SavedBrokers): void {
    this.#brokers.clear();
    for (const broker of brokers) this.#brokers.set(broker.nodeId, decodeListeners(broker));
    for (const [incarnation, nodeId] of retired) this.#retired.set(incarnation, nodeId);
    for (const incarnation of removed) this.#removed.add(incarnation);
    this.#voters = voters;
    this.#formerFounders = new Map(formerFounders);
  }

  #setState(
    { nodeId, state, successor, keepsDomains }: SetBrokerState,
    { sections }: ApplyContext,
  ): Applied<undefined> {
    const former = this.#get(nodeId);
    // A script that drains each broker before it stops must not cancel a removal.
    if (former.state === "leaving" && state !== "active" && successor === undefined)
      return { result: undefined, change: NO_CHANGE };
    if (state === "leaving") {
      if (successor !== undefined) checkSuccessor({ nodeId, successor }, this.#brokers);
      checkEnoughStay(nodeId, this.#brokers.values(), sections.topics.all.values());
      if (keepsDomains)
        checkDomainsStay(nodeId, {
          brokers: this.#brokers.values(),
          topics: sections.topics.all.values(),
          voters: this.voters.length,
        });
      for (const { successor: named, ...other } of this.#brokers.values())
        if (named === nodeId) this.#brokers.set(other.nodeId, other);
    }
    const { state: _state, successor: _successor, ...active } = former;
    this.#brokers.set(nodeId, {
      ...active,
      ...(state !== "active" && { state }),
      ...(successor !== undefined && { successor }),
    });
    return { result: undefined, change: BROKERS_CHANGED };
  }

  #setVoters({ voters }: SetMetadataVoters): Applied<undefined> {
    for (const nodeId of voters) if (this.#get(nodeId).state === "leaving") throw changedMeanwhile(nodeId);
    this.#voters = voters;
    return { result: undefined, change: MEMBERS_CHANGED };
  }

  #remove({ nodeId }: RemoveBroker, { sections }: ApplyContext): Applied<undefined> {
    const { state, incarnation, peerAddress } = this.#get(nodeId);
    if (state !== "leaving" || this.voters.includes(nodeId) || sections.topics.counts.hasPartitionsOn(nodeId))
      throw changedMeanwhile(nodeId);
    this.#brokers.delete(nodeId);
    const isFounder = this.#founders.some((founder) => founder.nodeId === nodeId) && !this.#formerFounders.has(nodeId);
    if (isFounder && wasAppendedWith(sections, "formerFounders")) this.#formerFounders.set(nodeId, peerAddress);
    this.#removed.add(incarnation);
    for (const [former, owner] of this.#retired) {
      if (owner !== nodeId) continue;
      this.#retired.delete(former);
      this.#removed.add(former);
    }
    return { result: undefined, change: MEMBERS_CHANGED };
  }

  #get(nodeId: NodeId): StoredBroker {
    const broker = this.#brokers.get(nodeId);
    if (broker === undefined) throw brokerNotFound(nodeId);
    return broker;
  }

  #registerDisk(
    broker: BrokerInfo,
    former: StoredBroker | undefined,
    { sections }: ApplyContext,
  ): Applied<BrokerRegistration> {
    if (former === undefined) this.#checkCount();
    const metadataReplicaId = sections.replicaIds.newReplicaId();
    this.#brokers.set(broker.nodeId, { ...(former && withoutOptional(former)), ...broker, metadataReplicaId });
    if (former !== undefined) this.#retired.set(former.incarnation, broker.nodeId);
    else if (wasAppendedWith(sections, "newcomers")) sections.balance.newcomers.add(broker.nodeId);
    const replaced =
      former === undefined ? NO_CHANGE : sections.topics.replaceReplicas(broker.nodeId, sections.replicaIds);
    return {
      result: { metadataReplicaId },
      change: { ...replaced, brokers: true, replicaSets: [METADATA_REPLICA_SET, ...replaced.replicaSets] },
    };
  }

  #checkIncarnation({ nodeId, incarnation }: BrokerInfo): void {
    if (this.#removed.has(incarnation)) throw brokerRemoved(nodeId);
    if (!this.#retired.has(incarnation)) return;
    throw new QuireError(
      "CLUSTER_MISMATCH",
      `the disk of broker ${nodeId} (incarnation ${incarnation}) was replaced by another ` +
        "disk and cannot be used again; empty its data folder, then restart the broker",
      { details: { nodeId, incarnation } },
    );
  }

  #checkCount(): void {
    if (this.#brokers.size < limits.brokersPerCluster) return;
    throw new QuireError(
      "QUOTA_EXCEEDED",
      `the cluster has ${this.#brokers.size} brokers; ` +
        `the limit is ${limits.brokersPerCluster}: start or join another cluster`,
    );
  }
}

/** A registration without listeners or a machine removes the former ones. */
const withoutOptional = ({ listeners: _listeners, machine: _machine, ...broker }: StoredBroker): StoredBroker => broker;

const changedMeanwhile = (nodeId: NodeId): QuireError =>
  new QuireError("CONFLICT", `the state or the duties of broker ${nodeId} changed at the same time; try again`, {
    retryAfterMs: 100,
  });
