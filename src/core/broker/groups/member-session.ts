import type { QuireError } from "../../../base/errors.ts";
import type { ReplicaSetId } from "../../../base/ids.ts";
import type { AssignmentStrategy } from "../../cluster/group-info.ts";
import type { TopicPartition } from "../../cluster/view.ts";

/** A partition that a member owns, with the generation in which it was assigned. */
export interface Owned extends TopicPartition {
  readonly generation: number;
}

/** The coordinator's side of a member's open stream. */
export interface MemberStream {
  /** The network address of the member's client. */
  readonly address: string;
  entered(terms: { readonly sessionTimeoutMs: number; readonly strategy: AssignmentStrategy }): void;
  /** Sends the member its assigned partitions. An older assignment that is still queued may be dropped. */
  assign(version: number, partitions: readonly Owned[]): void;
  /** Ends the stream, with status OK if there is no error. Nothing is sent afterwards. */
  end(error?: QuireError): void;
}

/**
 * A member's state at the coordinator: its stream, the time of its last message, and the partitions that it may be
 * reading. This state is not replicated.
 */
export class MemberSession {
  readonly timeoutMs: number;
  /**
   * The time from which the session timeout counts, on the monotonic clock: normally that of the member's last message.
   */
  lastHeartbeatMs: number;
  stream: MemberStream | undefined;
  /** Whether the member has asked to leave. */
  hasLeft = false;
  /** The number of assignments that were sent on `stream`. */
  #version = 0;
  #assigned: ReadonlyMap<ReplicaSetId, number> = new Map();
  /**
   * The partitions that the member may be reading. The value is the version of the assignment that revoked the
   * partition, or 0 if the partition is not revoked. Undefined before the first stream of this session. Until then, the
   * member may be reading any partition.
   */
  #held: Map<ReplicaSetId, number> | undefined;

  constructor(timeoutMs: number, nowMs: number) {
    this.timeoutMs = timeoutMs;
    this.lastHeartbeatMs = nowMs;
  }

  /** The time on the monotonic clock at which the session ends if no message arrives. */
  get dueMs(): number {
    return this.lastHeartbeatMs + this.timeoutMs;
  }

  /**
   * Attaches the member's new stream.
   *
   * @param holding the partitions that the member still holds from earlier streams
   */
  attach(stream: MemberStream, holding: Iterable<ReplicaSetId>, nowMs: number): void {
    this.stream = stream;
    this.hasLeft = false;
    this.lastHeartbeatMs = nowMs;
    this.#version = 0;
    this.#assigned = new Map();
    this.#held = new Map([...holding].map((id) => [id, 0]));
  }

  /** Removes a stream that has ended. The member may continue to read its partitions. */
  detach(): void {
    this.stream = undefined;
  }

  /** Whether the member may still be reading this partition. */
  mayHold(id: ReplicaSetId): boolean {
    return this.#held === undefined || this.#held.has(id);
  }

  /**
   * Sends the member its partitions with their generations, if they differ from the last assignment on the current
   * stream. The first assignment on a stream is always sent.
   */
  assign(assigned: ReadonlyMap<ReplicaSetId, number>, nameOf: (id: ReplicaSetId) => TopicPartition | undefined): void {
    if (
      this.stream === undefined ||
      this.#held === undefined ||
      (this.#version > 0 && areEqual(assigned, this.#assigned))
    )
      return;
    this.#version += 1;
    this.#assigned = assigned;
    for (const [id, revokedBy] of this.#held)
      if (revokedBy === 0 && !assigned.has(id)) this.#held.set(id, this.#version);
    const partitions: Owned[] = [];
    for (const [id, generation] of assigned) {
      this.#held.set(id, 0);
      const at = nameOf(id);
      if (at !== undefined) partitions.push({ ...at, generation });
    }
    this.stream.assign(this.#version, partitions);
  }

  /**
   * Notes which partitions the member has released. A partition is released if assignment `version` or an earlier one
   * revoked it, and `holding` does not contain it. `version` is the newest assignment that the member has received.
   */
  holds(version: number, holding: ReadonlySet<ReplicaSetId>): void {
    for (const [id, revokedBy] of this.#held ?? [])
      if (revokedBy > 0 && revokedBy <= version && !holding.has(id)) this.#held?.delete(id);
  }
}

function areEqual(a: ReadonlyMap<ReplicaSetId, number>, b: ReadonlyMap<ReplicaSetId, number>): boolean {
  if (a.size !== b.size) return false;
  for (const [id, generation] of a) if (b.get(id) !== generation) return false;
  return true;
}
