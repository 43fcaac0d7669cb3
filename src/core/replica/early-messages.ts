import type { NodeId, ReplicaSetId } from "../../base/ids.ts";
import type { ReplicaEnvelope } from "./replica-ports.ts";

/** The maximum number of held pre-votes, and of noted replica sets. */
const SETS_MAX = 4_096;

interface PreVote {
  readonly from: NodeId;
  readonly envelope: ReplicaEnvelope;
}

/** Remembers what has arrived for replicas that are not open. */
export class EarlyMessages {
  /**
   * The pre-vote for the first term of each new replica set. Brokers learn of a new partition a moment apart, and its
   * first candidate would otherwise have to wait for its next attempt. The same holds for a parked replica.
   */
  readonly #preVotes = new Map<ReplicaSetId, PreVote>();
  /** The replica sets that are awake on other brokers, in the order of their first messages. */
  readonly #awaited = new Set<ReplicaSetId>();

  add(from: NodeId, envelope: ReplicaEnvelope, isParked = false): void {
    const { replicaSetId, message } = envelope;
    if (this.#awaited.size < SETS_MAX) this.#awaited.add(replicaSetId);
    if (message.kind !== "pre-vote" || (message.term !== 1 && !isParked)) return;
    this.#preVotes.set(replicaSetId, { from, envelope });
    if (this.#preVotes.size > SETS_MAX) this.#preVotes.delete(this.#preVotes.keys().next().value as ReplicaSetId);
  }

  /** Forgets a replica set, and returns its held pre-vote. */
  take(id: ReplicaSetId): PreVote | undefined {
    const preVote = this.#preVotes.get(id);
    this.#preVotes.delete(id);
    this.#awaited.delete(id);
    return preVote;
  }

  /** Removes and returns the replica set for which other brokers have waited longest. */
  takeAwaited(): ReplicaSetId | undefined {
    const [id] = this.#awaited;
    if (id !== undefined) this.#awaited.delete(id);
    return id;
  }
}
