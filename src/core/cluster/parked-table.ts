import type { NodeId, ReplicaSetId, Term } from "../../base/ids.ts";
import { type HealthView, isFit } from "./is-avoided.ts";
import type { ClusterView, Leadership, PartitionLeader } from "./view.ts";

type View = HealthView & Pick<ClusterView, "broker" | "partitionOf">;

/** The parked replicas of each broker, as it has announced them. */
export class ParkedTable {
  readonly #terms = new Map<NodeId, Map<ReplicaSetId, Term>>();

  get isEmpty(): boolean {
    return this.#terms.size === 0;
  }

  of(nodeId: NodeId): Iterable<ReplicaSetId> {
    return this.#terms.get(nodeId)?.keys() ?? [];
  }

  termAt(nodeId: NodeId, id: ReplicaSetId): Term | undefined {
    return this.#terms.get(nodeId)?.get(id);
  }

  /** Returns the replica sets that have changed. `full` means that `list` replaces the earlier announcements. */
  announced(from: NodeId, list: readonly Leadership[], full: boolean): ReplicaSetId[] {
    const former = this.#terms.get(from);
    const terms = full || former === undefined ? new Map<ReplicaSetId, Term>() : former;
    const changed: ReplicaSetId[] = [];
    for (const { replicaSetId, term, isParked } of list) {
      if (former?.get(replicaSetId) !== (isParked && term)) changed.push(replicaSetId);
      if (isParked) terms.set(replicaSetId, term);
      else terms.delete(replicaSetId);
    }
    if (full) for (const id of former?.keys() ?? []) if (!terms.has(id)) changed.push(id);
    if (terms.size > 0) this.#terms.set(from, terms);
    else this.#terms.delete(from);
    return changed;
  }

  /** Forgets the brokers that have left the cluster. */
  keepOnly(isMember: (nodeId: NodeId) => boolean): void {
    for (const nodeId of this.#terms.keys()) if (!isMember(nodeId)) this.#terms.delete(nodeId);
  }

  /** Chooses the first connected broker with a parked replica, as for a leader: a sick or drained one comes last. */
  standIn(view: View, id: ReplicaSetId): PartitionLeader | undefined {
    const found = view.partitionOf(id);
    if (found === undefined) return undefined;
    let connected = 0;
    let best: PartitionLeader | undefined;
    let isBestFit = false;
    for (const { nodeId } of found.partition.replicas) {
      if (!view.isAlive(nodeId)) continue;
      connected += 1;
      const term: Term | undefined = isBestFit ? undefined : this.termAt(nodeId, id);
      if (term === undefined) continue;
      isBestFit = isFit(view, nodeId) && view.broker(nodeId)?.state === undefined;
      if (isBestFit || best === undefined) best = { nodeId, term };
    }
    return connected >= Math.max(found.topic.readQuorum, found.topic.writeQuorum) ? best : undefined;
  }
}
