import { fork } from "node:child_process";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import type { Timeline } from "./timeline.ts";

const BUSY_PER_CORE = 4;
const WRITERS = 2;
const TICK_MS = 100;
/** Shorter pauses of this process and shorter syncs explain no stall. */
const NOTED_MS_MIN = 1_000;

/**
 * Starts programs that take most of the CPU and the disk, and notes how slow the machine gets. They end with the
 * namespace of the run.
 */
export function starve(folder: string, timeline: Timeline): void {
  const start = (...args: string[]) => fork(new URL("hog-program.ts", import.meta.url), args);
  for (let count = 0; count < BUSY_PER_CORE * availableParallelism(); count++) start();
  for (let count = 0; count < WRITERS; count++) {
    start(join(folder, `ballast-${count}`)).on("message", (syncMs: number) => {
      if (syncMs >= NOTED_MS_MIN) timeline.note(`a sync on the machine's disk has taken ${Math.round(syncMs)} ms`);
    });
  }
  let lastMs = performance.now();
  setInterval(() => {
    const pausedMs = performance.now() - lastMs - TICK_MS;
    lastMs = performance.now();
    if (pausedMs >= NOTED_MS_MIN) timeline.note(`the clients' process has not run for ${Math.round(pausedMs)} ms`);
  }, TICK_MS);
}
