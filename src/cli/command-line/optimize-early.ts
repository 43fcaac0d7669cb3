import v8 from "node:v8";

/**
 * V8 decides whether to optimize a function each time the function has executed this many bytes of bytecode. The number
 * is a quarter of V8's default. In its first minutes, a broker with little load then needs a fifth less processor time.
 */
const INTERRUPT_BUDGET = 16_000;
/**
 * The bytes of bytecode that V8 may inline into one function. With V8's default of 920, a busy broker needs a tenth
 * more processor time and 15 MB more memory in its first minute, and is about a twentieth faster afterwards, which is
 * near the noise of the measurement.
 */
const INLINED_BYTES_MAX = 200;
/**
 * The number of calls after which V8 optimizes a function fully, from Node 22 on. With V8's default of 3,000, a broker
 * with little load needs about 10 MB less memory, and more CPU time in its first minutes: a third on Node 22, and a
 * sixth on Node 24.
 */
const INVOCATIONS = 600;

const EARLY_TURBOFAN = [`--invocation-count-for-turbofan=${INVOCATIONS}`];

/** The flags by the major version of V8, which is 11 to 14 in Node 20 to 26. V8 reports unknown flags. */
const FLAGS: Readonly<Record<number, readonly string[]>> = {
  11: [`--interrupt-budget=${INTERRUPT_BUDGET}`, `--max-inlined-bytecode-size-cumulative=${INLINED_BYTES_MAX}`],
  12: EARLY_TURBOFAN,
  13: EARLY_TURBOFAN,
  14: EARLY_TURBOFAN,
};

/** The flags for this version of V8. */
export const earlyOptimizationFlags: readonly string[] = FLAGS[Number.parseInt(process.versions.v8, 10)] ?? [];

/** Lets V8 optimize functions earlier and with less work. The effect is smaller for functions that have already run. */
export function optimizeEarly(): void {
  for (const flag of earlyOptimizationFlags) v8.setFlagsFromString(flag);
}
