import type { NodeId, ReplicaSetId, Term } from "../../base/ids.ts";
import type { Replica } from "../replica/replica-ports.ts";
import type { Leadership, PartitionLeader } from "./view.ts";

export type OwnRole = Pick<Replica, "replicaSetId" | "role" | "serving" | "term" | "leader" | "failure">;

interface Row {
  readonly term: Term;
  readonly nodeId: NodeId;
  /** The monotonic time at which this broker learned of the leader. */
  readonly sinceMs: number;
  /** False while only a follower has named the leader, which may still have to commit an entry of its term. */
  readonly isServing: boolean;
}

/**
 * The known leader of each replica set. The announcement with the highest term wins. The term is kept after its leader
 * has resigned, so that a late announcement for an older term is ignored.
 */
export class LeaderTable {
  readonly #rows = new Map<ReplicaSetId, Row>();
  readonly #resigned = new Map<ReplicaSetId, Term>();
  readonly #ledBy = new Map<NodeId, Set<ReplicaSetId>>();

  leader(id: ReplicaSetId): (PartitionLeader & { readonly sinceMs: number }) | undefined {
    const row = this.#rows.get(id);
    return row && { nodeId: row.nodeId, term: row.term, sinceMs: row.sinceMs };
  }

  isServed(id: ReplicaSetId): boolean {
    return this.#rows.get(id)?.isServing === true;
  }

  ledBy(nodeId: NodeId): ReadonlySet<ReplicaSetId> {
    return this.#ledBy.get(nodeId) ?? NONE;
  }

  /**
   * Sets the leader of a replica set, on the word of a follower. Does nothing if a later term, or a leader of the same
   * term, is known. Returns whether the known leader or its term has changed.
   */
  hint(id: ReplicaSetId, nodeId: NodeId, term: Term, nowMs: number): boolean {
    const row = this.#rows.get(id);
    if (row === undefined ? (this.#resigned.get(id) ?? 0) > term : row.term >= term) return false;
    this.forget(id);
    this.#rows.set(id, { term, nodeId, sinceMs: nowMs, isServing: false });
    this.#ledBy.getOrInsertComputed(nodeId, () => new Set<ReplicaSetId>()).add(id);
    return true;
  }

  /** Like `hint`, on the word of the leader, which serves. Also returns true if only that is new. */
  claim(id: ReplicaSetId, nodeId: NodeId, term: Term, nowMs: number): boolean {
    this.hint(id, nodeId, term, nowMs);
    const row = this.#rows.get(id);
    if (row?.nodeId !== nodeId || row.term !== term || row.isServing) return false;
    this.#rows.set(id, { ...row, isServing: true });
    return true;
  }

  /**
   * Removes a leader that only a follower has named, because that follower has lost it. Its resignation may never come:
   * it can have overtaken the message from which the follower learned of the leader. Returns whether there was one.
   */
  #withdrawHint(id: ReplicaSetId): boolean {
    const row = this.#rows.get(id);
    return row?.isServing === false && this.resign(id, row.nodeId, row.term);
  }

  /**
   * Removes the broker `nodeId` as the leader of a replica set. Does nothing if another leader or a later term is
   * known. Returns whether the known leader has changed.
   */
  resign(id: ReplicaSetId, nodeId: NodeId, term: Term): boolean {
    const row = this.#rows.get(id);
    if (row?.nodeId !== nodeId || row.term > term) return false;
    this.forget(id);
    this.#resigned.set(id, row.term);
    return true;
  }

  /** Applies the state of a replica of this broker, `self`. Returns whether the row of its set has changed. */
  ownChanged(self: NodeId, { replicaSetId, role, serving, term, leader, failure }: OwnRole, nowMs: number): boolean {
    const leads = role === "leader" && failure === undefined;
    let changed = false;
    if (!leads) changed = this.resign(replicaSetId, self, term);
    if (leads && serving) changed = this.claim(replicaSetId, self, term, nowMs);
    if (!leads && leader !== null && leader.nodeId !== self)
      changed = this.hint(replicaSetId, leader.nodeId, leader.term, nowMs) || changed;
    if (leader === null) changed = this.#withdrawHint(replicaSetId) || changed;
    return changed;
  }

  /**
   * Applies an announcement by the broker `from`. `full` means that `list` contains all leaderships of that broker.
   * Returns the replica sets whose row has changed.
   */
  announced(from: NodeId, list: readonly Leadership[], full: boolean, nowMs: number): ReplicaSetId[] {
    const changed: ReplicaSetId[] = [];
    if (full) {
      const leads = new Set(list.filter((line) => line.leads).map((line) => line.replicaSetId));
      for (const id of [...this.ledBy(from)]) {
        const row = this.#rows.get(id);
        if (!leads.has(id) && row !== undefined && this.resign(id, from, row.term)) changed.push(id);
      }
    }
    for (const { replicaSetId, term, leads } of list) {
      if (leads ? this.claim(replicaSetId, from, term, nowMs) : this.resign(replicaSetId, from, term))
        changed.push(replicaSetId);
    }
    return changed;
  }

  /** Removes the row of a replica set, for example because the set was deleted. */
  forget(id: ReplicaSetId): void {
    const row = this.#rows.get(id);
    if (row !== undefined) this.#ledBy.get(row.nodeId)?.delete(id);
    this.#resigned.delete(id);
    this.#rows.delete(id);
  }

  /** Returns all replica sets in the table, including those whose leader has resigned. */
  ids(): ReplicaSetId[] {
    return [...this.#rows.keys(), ...this.#resigned.keys()];
  }
}

const NONE: ReadonlySet<ReplicaSetId> = new Set();
