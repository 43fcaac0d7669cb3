import type { LogIndex, NodeId } from "../../base/ids.ts";
import type { Clock } from "../../base/ports.ts";
import type { ClusterView, PartitionInfo } from "../../core/cluster/view.ts";
import type { Replica } from "../../core/replica/replica-ports.ts";

/**
 * The time in which a follower must reach the commit index of its leader. Under load, followers always lack the newest
 * entries for a moment.
 */
const REACH_MS = 1_000;

interface Goal {
  /** A log index that was committed at least `REACH_MS` ago. */
  reached: LogIndex | undefined;
  next: LogIndex;
  nextMs: number;
}

/** Finds the replicas that lack committed entries, in the partitions that this broker leads. */
export class IncompleteReplicas {
  readonly #view: Pick<ClusterView, "isAlive">;
  readonly #clock: Clock;
  readonly #goals = new WeakMap<Replica, Goal>();

  constructor(view: Pick<ClusterView, "isAlive">, clock: Clock) {
    this.#view = view;
    this.#clock = clock;
  }

  /** Returns the connected brokers whose replicas of a partition lack entries, or do not vote yet. */
  of(leader: Replica, { replicas }: PartitionInfo): readonly NodeId[] {
    const goal = this.#goalOf(leader);
    const incomplete: NodeId[] = [];
    for (const { replicaId, nodeId } of replicas) {
      if (replicaId === leader.replicaId || !this.#view.isAlive(nodeId)) continue;
      const progress = leader.progressOf(replicaId);
      const isComplete =
        progress?.votes === true &&
        !progress.takesSnapshot &&
        progress.match !== undefined &&
        progress.match >= (goal ?? 0);
      if (!isComplete) incomplete.push(nodeId);
    }
    return incomplete;
  }

  #goalOf(leader: Replica): LogIndex | undefined {
    const nowMs = this.#clock.monotonicMs();
    const known = this.#goals.get(leader);
    if (known === undefined) {
      this.#goals.set(leader, { reached: undefined, next: leader.commitIndex, nextMs: nowMs });
      return undefined;
    }
    if (nowMs - known.nextMs >= REACH_MS) {
      known.reached = known.next;
      known.next = leader.commitIndex;
      known.nextMs = nowMs;
    }
    return known.reached;
  }
}
