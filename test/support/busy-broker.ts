import type { Lane } from "../../src/base/scheduler/scheduler.ts";
import { SLICE_MS } from "../../src/base/scheduler/turns.ts";
import type { FakeClock } from "./fake-clock.ts";

/**
 * Uses up the slices of the lane's scheduler, so that all further steps wait until the returned function is called.
 * The scheduler must be idle.
 */
export function keepBusy(clock: FakeClock, lane: Lane): () => void {
  const { soon } = clock;
  const turns: (() => void)[] = [];
  clock.soon = (run) => void turns.push(run);
  lane.run(() => {});
  void lane.each([], () => {});
  clock.advance(SLICE_MS);
  return () => {
    clock.soon = soon;
    for (const run of turns) run();
  };
}
