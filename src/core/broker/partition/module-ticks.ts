import type { Clock, Timer } from "../../../base/ports.ts";
import type { Lane } from "../../../base/scheduler/scheduler.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import type { ModuleLeaderships } from "./module-leaderships.ts";
import type { PartitionModule, PartitionSettings } from "./partition-module.ts";

export interface ModuleTicksOptions {
  readonly replicas: () => Iterable<Replica>;
  readonly leaderships: ModuleLeaderships;
  readonly clock: Clock;
  readonly lane: Lane;
  readonly settings: PartitionSettings;
}

/**
 * Regularly calls the `ModuleLeadership.tick` of each module, for the partitions that this broker leads and that have
 * state of the module. A module has one timer for all partitions.
 */
export class ModuleTicks {
  readonly #timers: readonly Timer[];

  constructor(
    { replicas, leaderships, clock, lane, settings }: ModuleTicksOptions,
    modules: readonly PartitionModule[],
  ) {
    this.#timers = modules.flatMap((module) => {
      const tickMs = module.tickMs?.(settings);
      let isTicking = false;
      const tick = async (): Promise<void> => {
        if (isTicking) return;
        isTicking = true;
        await lane.each([...replicas()], (replica) => leaderships.tick(module, replica));
        isTicking = false;
      };
      return tickMs === undefined ? [] : [clock.every(tickMs, () => void tick())];
    });
  }

  stop(): void {
    for (const timer of this.#timers) timer.cancel();
  }
}
