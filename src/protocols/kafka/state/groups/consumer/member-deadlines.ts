import type { ConsumerGroup } from "./consumer-group.ts";
import { isEmpty, type PartitionSet } from "./partition-set.ts";

interface Times {
  heardMs: number;
  /** The revocation that the member has not completed, and the time at which it began. */
  revoked: PartitionSet | undefined;
  revokedMs: number;
}

export interface Overdue {
  readonly memberId: string;
  readonly timeout: "session" | "rebalance";
}

/**
 * The timeouts of the members of one group. They are not replicated: a new coordinator gives every member its whole
 * time again.
 */
export class MemberDeadlines {
  readonly #times = new Map<string, Times>();

  heard(memberId: string, nowMs: number): void {
    this.#timesOf(memberId, nowMs).heardMs = nowMs;
  }

  /** Gives back the time for which this broker was blocked, and could not receive heartbeats. */
  postpone(lateMs: number, nowMs: number): void {
    for (const times of this.#times.values()) {
      times.heardMs = Math.min(nowMs, times.heardMs + lateMs);
      times.revokedMs = Math.min(nowMs, times.revokedMs + lateMs);
    }
  }

  /** Returns the time since the member's last heartbeat, or since this coordinator first saw the member. */
  silentMs(memberId: string, nowMs: number): number {
    return nowMs - (this.#times.get(memberId)?.heardMs ?? nowMs);
  }

  /**
   * Returns the members that must be removed. A timeout begins with the first call that sees the member or its
   * revocation.
   */
  overdue(
    { members }: ConsumerGroup,
    { nowMs, sessionTimeoutMs }: { nowMs: number; sessionTimeoutMs: number },
  ): Overdue[] {
    for (const memberId of this.#times.keys()) if (!members.has(memberId)) this.#times.delete(memberId);
    const overdue: Overdue[] = [];
    for (const [memberId, { profile, holding }] of members) {
      const times = this.#timesOf(memberId, nowMs);
      if (times.revoked !== holding.revoked) {
        times.revoked = holding.revoked;
        times.revokedMs = nowMs;
      }
      if (nowMs - times.heardMs >= sessionTimeoutMs) overdue.push({ memberId, timeout: "session" });
      else if (!isEmpty(holding.revoked) && nowMs - times.revokedMs >= profile.rebalanceTimeoutMs)
        overdue.push({ memberId, timeout: "rebalance" });
    }
    return overdue;
  }

  #timesOf(memberId: string, nowMs: number): Times {
    return this.#times.getOrInsertComputed(memberId, () => ({ heardMs: nowMs, revoked: undefined, revokedMs: nowMs }));
  }
}
