import type { ReplicaSetId } from "../../../../base/ids.ts";
import type { GroupInfo } from "../../../../core/cluster/group-info.ts";
import { groupLimits } from "./group-limits.ts";

export interface Session {
  readonly heardMs: number;
  /** That of the latest heartbeat. Absent if this coordinator has had none. */
  readonly connection?: string;
}

export interface Lease {
  readonly renewedMs: number;
  readonly durationMs: number;
  /** That of the owner's newest lock request. Absent if this coordinator has had none. */
  readonly sequence?: number;
  /** Whether a former coordinator may have renewed the lock, with a request that this one does not know. */
  readonly isInherited: boolean;
}

/** The soft state of one group at its coordinator. Times are on the monotonic clock. */
export class GroupTimes {
  readonly #sessions = new Map<string, Session>();
  readonly #leases = new Map<ReplicaSetId, Lease>();
  /** Counts as the time of all heartbeats and renewals that are unknown. */
  readonly sinceMs: number;

  constructor(sinceMs: number) {
    this.sinceMs = sinceMs;
  }

  session(memberId: string): Session {
    return this.#sessions.get(memberId) ?? { heardMs: this.sinceMs };
  }

  lease(id: ReplicaSetId): Lease {
    return this.#leases.get(id) ?? { renewedMs: this.sinceMs, durationMs: groupLimits.lockMs, isInherited: true };
  }

  add(sessions: ReadonlyMap<string, Session>, leases: ReadonlyMap<ReplicaSetId, Lease>): void {
    for (const [memberId, session] of sessions) this.#sessions.set(memberId, session);
    // An unlock during a takeover carries the time at which the takeover was planned.
    for (const [id, lease] of leases)
      this.#leases.set(id, { ...lease, renewedMs: Math.max(lease.renewedMs, this.sinceMs) });
  }

  /** Forgets what the group no longer has, and returns the time at which its next session or lock ends. */
  nextEndMs({ members, owners }: GroupInfo): number {
    for (const memberId of this.#sessions.keys()) if (!members.has(memberId)) this.#sessions.delete(memberId);
    for (const id of this.#leases.keys()) if (!owners.has(id)) this.#leases.delete(id);
    let nextMs = Number.POSITIVE_INFINITY;
    for (const { memberId, details } of members.values())
      if (details !== undefined) nextMs = Math.min(nextMs, this.session(memberId).heardMs + groupLimits.sessionMs);
    for (const id of owners.keys()) {
      const { renewedMs, durationMs } = this.lease(id);
      nextMs = Math.min(nextMs, renewedMs + durationMs);
    }
    return nextMs;
  }
}
