import { hasTenantLimits } from "../../../../base/queues/queue-settings.ts";
import { tenantLimitsOf } from "../../../../base/queues/tenant-limits.ts";
import type { JobLoader } from "../dispatch/job-loader.ts";
import type { UnfitJobs } from "../dispatch/unfit-jobs.ts";
import { type GateOwner, TenantGate } from "./tenant-gate.ts";
import { intervalOf } from "./tenant-rates.ts";
import { SWEPT_MAX } from "./tenant-state.ts";

const SWEEP_TICKS = 10;

/**
 * The tenants of one group in a led partition. Has a gate while they have limits, and removes the starts and pauses
 * that hold no job back any more.
 */
export class LedTenants {
  gate: TenantGate | undefined;
  readonly #led: GateOwner;
  #ticks = 0;
  #isWriting = false;

  constructor(led: GateOwner) {
    this.#led = led;
  }

  /** Follows the settings. Returns whether the waitlists must be built again. */
  update(loader: JobLoader, unfit: UnfitJobs): boolean {
    const isLimited = hasTenantLimits(this.#led.group.info.settings);
    if (isLimited === (this.gate !== undefined)) return false;
    this.gate?.close();
    this.gate = isLimited ? new TenantGate(this.#led, loader, unfit) : undefined;
    if (!isLimited) this.#sweep(true);
    return true;
  }

  /** Called every second. */
  tick(): void {
    this.gate?.tick();
    if (this.#led.state.tenants !== undefined && (++this.#ticks % SWEEP_TICKS === 0 || this.gate?.isFull === true))
      this.#sweep(false);
  }

  /** With `isAll`, ends all pauses too. */
  #sweep(isAll: boolean): void {
    const { partition, group, state } = this.#led;
    const nowMs = isAll ? Number.MAX_SAFE_INTEGER : partition.services.nowMs();
    const expiry = {
      startedByMs: nowMs - Math.ceil(intervalOf(tenantLimitsOf(group.info.settings))),
      resumedByMs: nowMs,
    };
    if ((this.#isWriting && !isAll) || state.tenants?.hasExpired(expiry) !== true) return;
    this.#isWriting = true;
    partition.writer.add({ kind: "sweep-tenants", group: group.info.id, ...expiry }, (outcome) => {
      this.#isWriting = false;
      if (!(outcome instanceof Error) && outcome.count === SWEPT_MAX)
        this.#sweep(isAll && !hasTenantLimits(group.info.settings));
    });
  }
}
