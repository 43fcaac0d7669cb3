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
 * From this version of V8 on (Node 22), the first flag no longer exists, and a faster compiler optimizes functions
 * early.
 */
const V8_WITHOUT_FLAGS = 12;

/** The flags for this version of V8. */
export const earlyOptimizationFlags: readonly string[] =
  Number.parseInt(process.versions.v8, 10) < V8_WITHOUT_FLAGS
    ? [`--interrupt-budget=${INTERRUPT_BUDGET}`, `--max-inlined-bytecode-size-cumulative=${INLINED_BYTES_MAX}`]
    : [];

/** Lets V8 optimize functions earlier and with less work. The effect is smaller for functions that have already run. */
export function optimizeEarly(): void {
  for (const flag of earlyOptimizationFlags) v8.setFlagsFromString(flag);
}
