import type { SimProcess } from "../kernel/sim-process.ts";

/**
 * Runs the callback where grpc-js uses `process.nextTick`: later in the same event, unless the simulated process has
 * died.
 */
export function nextTick(owner: SimProcess, run: () => void): void {
  owner.world.nextTick(() => {
    if (owner.isAlive) run();
  });
}
