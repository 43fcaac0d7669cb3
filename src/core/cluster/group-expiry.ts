import { toQuireError } from "../../base/errors.ts";
import { periodically } from "../../base/periodically.ts";
import type { Clock, ClusterTime, Logger, Timer } from "../../base/ports.ts";
import type { Replica } from "../replica/replica-ports.ts";
import type { GroupsAdmin, GroupsView } from "./group-info.ts";

export interface GroupExpiryOptions {
  readonly groups: GroupsView;
  readonly admin: Pick<GroupsAdmin, "deleteGroup">;
  /** Returns this broker's replica of the metadata. Only the metadata's leader deletes groups. */
  readonly metadata: () => Pick<Replica, "role" | "serving"> | undefined;
  readonly clock: Clock;
  readonly time: ClusterTime;
  readonly logger: Logger;
  /**
   * The time for which a group must have been empty before it is deleted. This time starts again when the group's
   * offsets are reset.
   */
  readonly expireMs: number;
}

const CHECKS_PER_EXPIRY = 10;
const CHECK_MS_MIN = 100;
const CHECK_MS_MAX = 60_000;

/**
 * Deletes consumer groups that have had no members for `expireMs`. The leaders of partitions then delete the committed
 * offsets of these groups.
 */
export class GroupExpiry {
  readonly #options: GroupExpiryOptions;
  readonly #timer: Timer;
  #busy = false;
  #stopped = false;

  constructor(options: GroupExpiryOptions) {
    this.#options = options;
    const periodMs = Math.min(CHECK_MS_MAX, Math.max(CHECK_MS_MIN, Math.floor(options.expireMs / CHECKS_PER_EXPIRY)));
    this.#timer = periodically(options.clock, periodMs, () => void this.#check());
  }

  stop(): void {
    this.#stopped = true;
    this.#timer.cancel();
  }

  async #check(): Promise<void> {
    const { groups, metadata, expireMs, time } = this.#options;
    const replica = metadata();
    if (this.#busy || replica === undefined || replica.role !== "leader" || !replica.serving) return;
    this.#busy = true;
    const before = time.now().earliestMs - expireMs;
    const idle = groups.groups().filter(({ members, emptySinceMs }) => members.size === 0 && emptySinceMs <= before);
    for (const { name, version } of idle) {
      if (this.#stopped) break;
      await this.#delete(name, version);
    }
    this.#busy = false;
  }

  /**
   * Deletes a group if its version has not changed since the check. If it has changed, members may have joined the
   * group, or its offsets may have been reset.
   */
  async #delete(name: string, version: number): Promise<void> {
    const { admin, logger, expireMs } = this.#options;
    try {
      await admin.deleteGroup(name, version);
      logger.info({ group: name, expireMs }, "deleted a consumer group without members");
    } catch (thrown) {
      const error = toQuireError(thrown);
      if (error.reason !== "CONFLICT" && error.reason !== "GROUP_NOT_EMPTY")
        logger.warn({ group: name, why: error.message }, "could not delete a consumer group without members");
    }
  }
}
