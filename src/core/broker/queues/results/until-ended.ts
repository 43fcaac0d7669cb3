import { onAbort } from "../../../../base/on-abort.ts";
import type { Clock, Timer } from "../../../../base/ports.ts";
import type { LocalQueue } from "../local-queue.ts";
import type { JobWaiter } from "./result-keeper.ts";

export interface JobsWait {
  /** Each job occurs once. */
  readonly jobs: readonly (readonly [partition: number, offsets: readonly number[]])[];
  readonly waitMs: number;
}

/** `moved`: this broker does not lead all partitions. */
export type WaitEnd = "ended" | "moved" | "timeout";

/**
 * The caller names all other jobs again after each answer. A pause of this time for each of them bounds that work, and
 * lets more jobs share the answer.
 */
const LINGER_MS_PER_JOB = 0.2;

/** Resolves soon after one of some jobs has ended. @throws QuireError THROTTLED */
export async function untilEnded(
  queue: LocalQueue,
  { jobs, waitMs }: JobsWait,
  clock: Clock,
  signal: AbortSignal,
): Promise<WaitEnd> {
  const cleanUps: (() => void)[] = [];
  const timers: Timer[] = [];
  const count = jobs.reduce((sum, [, offsets]) => sum + offsets.length, 0);
  let left = count;
  try {
    return await new Promise<WaitEnd>((resolve) => {
      const end = (): void => resolve(left < count ? "ended" : "timeout");
      const waiter: JobWaiter = {
        ended() {
          if (--left === 0) end();
          else if (left === count - 1) timers.push(clock.after(Math.ceil(left * LINGER_MS_PER_JOB), end));
        },
        closed: () => resolve("moved"),
      };
      timers.push(clock.after(signal.aborted ? 0 : waitMs, end));
      cleanUps.push(onAbort(signal, end));
      for (const [partition, offsets] of jobs) {
        const dispatcher = queue.dispatchers.get(partition);
        if (dispatcher?.partition.isLed !== true) return resolve("moved");
        dispatcher.results.watch(offsets, waiter);
        cleanUps.push(() => dispatcher.results.unwatch(offsets, waiter));
      }
    });
  } finally {
    for (const cleanUp of cleanUps) cleanUp();
    for (const timer of timers) timer.cancel();
  }
}
