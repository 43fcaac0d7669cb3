import { logIndex } from "../../../../base/ids.ts";
import { StoreFailures } from "../../../../base/store-failures.ts";
import type { TopicInfo } from "../../../cluster/view.ts";
import { findState } from "../../partition/partition-state.ts";
import { expiredThrough } from "../../retention/retention.ts";
import type { StoredPart } from "../state/stored-part.ts";
import { TierState } from "../state/tier-state.ts";
import { hasEntriesOf, repair } from "./repair.ts";
import { RetriedTask } from "./retried-task.ts";
import { TierLeader } from "./tier-leader.ts";
import type { TieredPartition } from "./tier-services.ts";

/** An object that is still listed as damaged after its repair is repaired again after this time. */
const REPAIR_AGAIN_MS = 30_000;

/** One replica of a tiered partition. It deletes uploaded segments and repairs objects, whether it leads or not. */
export class TieredReplica {
  readonly #tiered: TieredPartition;
  readonly #repairs: RetriedTask;
  readonly #repairedMs = new WeakMap<StoredPart, number>();

  constructor(tiered: TieredPartition) {
    const { clock, logger } = tiered.services;
    this.#tiered = tiered;
    this.#repairs = new RetriedTask(clock, ({ message: why }) =>
      logger.warn({ folder: tiered.folder, why }, "could not repair an object; trying again"),
    );
  }

  get leader(): TierLeader | undefined {
    const { replica } = this.#tiered;
    return replica.serving ? replica.leadership.find(TierLeader) : undefined;
  }

  /** @param isDiskLow deletes all uploaded segments, because the alternative is to refuse producers */
  tick(topic: TopicInfo, partition: number, isDiskLow: boolean): void {
    const { replica } = this.#tiered;
    const expired = this.#expiredThrough(topic, isDiskLow);
    const start = (): TierLeader => new TierLeader(this.#tiered, topic, partition);
    const leader = replica.serving ? replica.leadership.state(TierLeader, start) : undefined;
    leader?.tick(topic, expired);
    const damaged =
      findState(replica, TierState)?.damaged.filter(({ last }) => last > replica.log.logStart.index) ?? [];
    if (damaged.length > 0) void this.#repairs.run(() => this.#repair(damaged));
    const checked = leader === undefined || isDiskLow ? expired : leader.checks.checkedThrough;
    if (expired === 0 || this.#tiered.services.claim.isRightStore())
      replica.offloading?.offload(logIndex(Math.min(expired, checked, ...damaged.map(({ first }) => first - 1))));
  }

  #expiredThrough({ settings }: TopicInfo, isDiskLow: boolean): number {
    const { tiered, localRetentionMs: retentionMs = 0, localRetentionBytes: retentionBytes = 0 } = settings;
    if (tiered !== true) return 0;
    const { log } = this.#tiered.replica;
    const now = { earliestMs: this.#tiered.services.time.now().earliestMs, logBytes: log.bytes };
    return (
      (isDiskLow ? log.segments().at(-1) : expiredThrough(log.segments(), { retentionMs, retentionBytes }, now))?.last
        .index ?? 0
    );
  }

  async #repair(damaged: readonly StoredPart[]): Promise<void> {
    const { clock } = this.#tiered.services;
    const failures = new StoreFailures();
    for (const part of damaged) {
      const isRecent = clock.monotonicMs() < (this.#repairedMs.get(part) ?? Number.NEGATIVE_INFINITY) + REPAIR_AGAIN_MS;
      if (isRecent || !hasEntriesOf(this.#tiered, part)) continue;
      await failures.attempt(() =>
        repair(this.#tiered, part).then(() => this.#repairedMs.set(part, clock.monotonicMs())),
      );
    }
    failures.throwFirst();
  }
}
