import v8 from "node:v8";

/**
 * Sets the number of calls after which V8 optimizes a function fully. With V8's default of 3,000, a broker with little
 * load needs about 10 MB less memory, and a sixth more CPU time in its first minutes.
 */
export const EARLY_OPTIMIZATION = "--invocation-count-for-turbofan=600";

/** Lets V8 optimize functions earlier. The effect is smaller for functions that have already run. */
export function optimizeEarly(): void {
  v8.setFlagsFromString(EARLY_OPTIMIZATION);
}
