/** The flags and variables of a broker that Node reads only when it starts. Those that the user has set win. */
import { availableParallelism, totalmem } from "node:os";
import { type HeapPlan, type MemoryFacts, V8_THREADS_MAX } from "./heap-plan.ts";

/** Lets many partitions write and sync at the same time. libuv's default is 4. */
const THREAD_POOL_SIZE = "16";
/**
 * V8 otherwise creates objects as old ones if earlier objects from the same place in the code lived long. Only a
 * collection of the whole heap then frees the messages to which they refer.
 */
export const NO_PRETENURING = "--no-allocation-site-pretenuring";

export interface NodeStart {
  /** The arguments of Node itself. */
  readonly flags: readonly string[];
  readonly environment: Readonly<Record<string, string | undefined>>;
}

/** Node reads the limit from the control group of this process, in version 1 or 2. */
export const machineFacts = (): Pick<MemoryFacts, "machineBytes" | "limitBytes" | "cores"> => ({
  cores: availableParallelism(),
  machineBytes: totalmem(),
  limitBytes: process.constrainedMemory(),
});

/** Returns the flags about the heap, also those in `NODE_OPTIONS`. V8 accepts `_` for `-`, and a single dash. */
export const heapFlagsOf = ({ flags, environment }: NodeStart): string[] =>
  [...(environment["NODE_OPTIONS"] ?? "").replaceAll('"', "").split(" "), ...flags]
    .map((flag) => flag.replaceAll("_", "-").replace(/^--?/, "--"))
    .filter((flag) =>
      /^--[a-z-]*(-space-size|-space-capacity|-heap-size|heap-growing|growth-factor|pretenuring|v8-pool-size)/.test(
        flag,
      ),
    );

/** Adds what a plan needs and `given` leaves open. A second call adds nothing. */
export function plannedStart(plan: HeapPlan, given: NodeStart): NodeStart {
  const givenFlags = heapFlagsOf(given);
  const unless = (decided: RegExp, flag: string): string[] =>
    givenFlags.some((other) => decided.test(other)) ? [] : [flag];
  return {
    flags: [
      ...unless(/semi-space-size|max-heap/, `--max-semi-space-size=${plan.semiSpaceMibMax}`),
      // The user's own maximum may be below the initial size.
      ...unless(/old-space|-heap-size/, `--initial-old-space-size=${plan.oldSpaceInitialMib}`),
      ...unless(/max-old-space|max-heap/, `--max-old-space-size=${plan.oldSpaceMibMax}`),
      ...unless(/pretenuring/, NO_PRETENURING),
      ...(plan.v8Threads < V8_THREADS_MAX ? unless(/v8-pool-size/, `--v8-pool-size=${plan.v8Threads}`) : []),
      ...given.flags,
    ],
    environment: {
      ...given.environment,
      UV_THREADPOOL_SIZE: given.environment["UV_THREADPOOL_SIZE"] ?? THREAD_POOL_SIZE,
    },
  };
}
