import v8 from "node:v8";

/**
 * Switches off the optimizing compiler of this process. A test that runs whole brokers for a few seconds ends before that compiler has paid off, and needs
 * a quarter to a third less CPU time without it.
 */
export const skipOptimizer = (): void => v8.setFlagsFromString("--no-opt");
