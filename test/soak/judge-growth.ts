/** Decides whether the brokers of a soak have stopped growing. */
import { median } from "../../src/tools/bench/statistics.ts";

const MIB = 2 ** 20;

interface Rule {
  /** The growth from the second to the last quarter of a run that counts as noise: an amount plus a share. */
  readonly amount: number;
  readonly share: number;
}

export const RULES = {
  /** Without code. */
  heapBytes: { amount: MIB, share: 0.02 },
  /** V8 compiles rarely used functions for hours. Only code that is generated again and again would exceed this. */
  codeBytes: { amount: 4 * MIB, share: 0.2 },
  bufferBytes: { amount: 4 * MIB, share: 0.05 },
  openFiles: { amount: 10, share: 0.05 },
  /** Without the log of the metadata. Segments and the journal are freed in steps of up to 16 MiB. */
  diskBytes: { amount: 4 * MIB, share: 0.1 },
  diskFiles: { amount: 20, share: 0.05 },
  metadataBytes: { amount: 4_096, share: 0.05 },
} as const satisfies Record<string, Rule>;

export type Quantity = keyof typeof RULES;

/**
 * The log of the metadata is cut in segments of 8 MiB. One takes hours to fill, so the log has a bound instead of a
 * rule.
 */
const METADATA_LOG_BYTES_MAX = 32 * MIB;
/**
 * V8's lists about compiled code count as heap. Between two snapshots they grew by a quarter of the code's growth, so
 * the heap may grow by that as well.
 */
const HEAP_PER_CODE_BYTE = 0.25;
/** The number of samples of a quarter below which its median means little. */
const SAMPLES_MIN = 10;

/** The state of one broker at one time. */
export interface Sample extends Readonly<Record<Quantity, number | null>> {
  readonly atMs: number;
  readonly nodeId: number;
  readonly pid: number;
  readonly metadataLogBytes: number;
  /** These have no rule, and help to find a leak. The last two are parts of `diskBytes`. */
  readonly residentBytes?: number;
  readonly databaseBytes?: number;
  readonly journalBytes?: number;
}

export interface Trend {
  readonly nodeId: number;
  readonly quantity: Quantity;
  /** The medians of the second, third and last quarter. */
  readonly medians: readonly [number, number, number];
  readonly allowed: number;
  readonly verdict: "level" | "grows" | "too few samples";
}

export interface Judgement {
  readonly trends: readonly Trend[];
  readonly problems: readonly string[];
}

/**
 * The first quarter of the run is the warm-up. A quantity grows if it has gained more than its rule allows since the
 * second quarter, and a part of that since the third: a cache that has filled by then is not a leak. One broker must
 * have run through all three quarters, because restarts hide a leak of memory or open files.
 */
export function judgeGrowth(samples: readonly Sample[], durationMs: number): Judgement {
  const judged = samples.filter(({ atMs }) => atMs >= durationMs / 4 && atMs < durationMs);
  const brokers = [...new Set(samples.map(({ nodeId }) => nodeId))].map((nodeId) => ({
    nodeId,
    own: judged.filter((sample) => sample.nodeId === nodeId),
  }));
  const trends = brokers.flatMap(({ nodeId, own }) =>
    (Object.keys(RULES) as Quantity[]).map((quantity) => ({ nodeId, ...trendOf(own, quantity, durationMs) })),
  );
  const problems = trends
    .filter(({ verdict }) => verdict !== "level")
    .map(
      ({ nodeId, quantity, verdict, medians }) => `broker ${nodeId}, ${quantity}: ${verdict} (${medians.join(", ")})`,
    );
  if (!brokers.some(({ own }) => new Set(own.map(({ pid }) => pid)).size === 1))
    problems.push("every broker has restarted after the warm-up, which would hide a leak");
  const large = samples.find(({ metadataLogBytes }) => metadataLogBytes > METADATA_LOG_BYTES_MAX);
  if (large) problems.push(`broker ${large.nodeId}: the log of the metadata has ${large.metadataLogBytes} bytes`);
  return { trends, problems };
}

function heapOfNewCode(samples: readonly Sample[], durationMs: number): number {
  const [second, , last] = trendOf(samples, "codeBytes", durationMs).medians;
  return last > second ? HEAP_PER_CODE_BYTE * (last - second) : 0;
}

function trendOf(samples: readonly Sample[], quantity: Quantity, durationMs: number): Omit<Trend, "nodeId"> {
  const quarters = [1, 2, 3].map((quarter) =>
    samples.flatMap((sample) =>
      Math.floor((4 * sample.atMs) / durationMs) === quarter ? (sample[quantity] ?? []) : [],
    ),
  );
  const [second = 0, third = 0, last = 0] = quarters.map((values) => median(values));
  const { amount, share } = RULES[quantity];
  const allowed = amount + share * second + (quantity === "heapBytes" ? heapOfNewCode(samples, durationMs) : 0);
  const trend = { quantity, medians: [second, third, last] as const, allowed };
  if (quarters.some((values) => values.length < SAMPLES_MIN)) return { ...trend, verdict: "too few samples" };
  return { ...trend, verdict: last - second > allowed && last - third > allowed / 4 ? "grows" : "level" };
}
