import { isWritable } from "../../../base/cluster/disk-health.ts";
import type { BrokerState, Snapshot } from "../snapshot.ts";
import { type Findings, hasJustStarted } from "./findings.ts";
import type { Problem } from "./problem.ts";

/** A broker can miss a request when it starts, or while its machine is busy for a moment. */
const SILENT_MS = 3_000;
/** The durations cover the last ten seconds, so a single pause is over by then. */
const SLOW_MS = 12_000;
/** An overloaded broker is sometimes as fast as the others for a moment. */
const HOLD_MS = 10_000;
/** A broker that starts is busy, because it opens its logs and copies what it has missed. */
const START_MS = 30_000;
/**
 * How many times slower than the others a broker must be. A broker that is slow stays so until it is below the second
 * factor.
 */
const FACTOR = { begin: 4, end: 2 } as const;

/** A duration that shows that a broker is slow. */
interface Sign {
  /** The shortest duration that matters. */
  readonly msMin: number;
  ms(broker: BrokerState, snapshot: Snapshot): number | undefined;
  summary(ms: string, othersMs: string): string;
  readonly remedy: string;
}

/**
 * A late process also stores records late, so its sign comes first. The duration of syncs is no sign of its own,
 * because a few slow syncs are normal.
 */
const SIGNS: readonly Sign[] = [
  {
    msMin: 100,
    ms: ({ report }) => report?.eventLoopDelayMs,
    summary: (ms, othersMs) => `its process is up to ${ms} late, and the others up to ${othersMs}`,
    remedy:
      "Look for other programs that use the processor or memory of its machine; " +
      "`quire broker drain` relieves it meanwhile",
  },
  {
    msMin: 100,
    ms: ({ info }, snapshot) => followerDelay(snapshot, info.nodeId),
    summary: (ms, othersMs) => `it takes up to ${ms} to store a record, and the others up to ${othersMs}`,
    remedy:
      "Compare its syncs to disk with those of the others: if they are slow too, check its disk, otherwise its network",
  },
];

/** Whether a connected broker has not answered for so long that it is a problem. */
export const isSilent = ({ silentSinceMs }: BrokerState, { measuredMs }: Snapshot): boolean =>
  silentSinceMs !== undefined && measuredMs - silentSinceMs >= SILENT_MS;

/** Finds brokers that do not answer, or much later than the others. */
export function* slowBrokers({ now, seen }: Findings): Iterable<Problem> {
  for (const broker of now.brokers) {
    const { nodeId } = broker.info;
    // A hung or failing disk explains the delays, and is a problem of its own.
    if (!broker.isAlive || !isWritable(broker.diskHealth ?? "healthy")) continue;
    const condition = `broker ${nodeId} is slow`;
    const sign = signOf(broker, now, seen.wasSeen(condition) ? FACTOR.end : FACTOR.begin);
    const { silentSinceMs } = broker;
    const isSlow = silentSinceMs !== undefined || sign !== undefined;
    const slowSinceMs = isSlow
      ? seen.ongoingSince(condition, SLOW_MS)
      : seen.ended(condition, { holdMs: HOLD_MS, graceMs: SLOW_MS });
    if (silentSinceMs !== undefined && isSilent(broker, now))
      yield {
        kind: "BROKER_SILENT",
        summary: `Broker ${nodeId} is connected, but does not answer: its process hangs or is overloaded`,
        remedy: "Check the processor, memory and disk of its machine, and restart the broker if it does not recover",
        sinceMs: silentSinceMs,
        nodeId,
      };
    else if (slowSinceMs !== undefined)
      yield {
        kind: "BROKER_SLOW",
        summary: isSlow
          ? `Broker ${nodeId} is slow: ${sign?.summary ?? "it does not always answer within a second"}`
          : `Broker ${nodeId} was slow until a few seconds ago`,
        remedy: sign?.remedy ?? "Check the processor, memory and disk of its machine",
        sinceMs: slowSinceMs,
        nodeId,
      };
  }
}

function signOf(
  broker: BrokerState,
  snapshot: Snapshot,
  factor: number,
): { readonly summary: string; readonly remedy: string } | undefined {
  if (broker.report === undefined || hasJustStarted(broker.report, snapshot, START_MS)) return undefined;
  for (const { msMin, ms, summary, remedy } of SIGNS) {
    const own = ms(broker, snapshot);
    const others = snapshot.brokers.flatMap((other) => (other === broker ? [] : (ms(other, snapshot) ?? [])));
    const usual = median(others);
    if (own === undefined || usual === undefined || own < msMin || own < factor * usual) continue;
    return { summary: summary(`${Math.round(own)} ms`, `${Math.round(usual)} ms`), remedy };
  }
  return undefined;
}

/**
 * Returns how long the others wait for a broker to store records. A slow broker itself waits long for all others, so
 * the shortest time counts.
 */
function followerDelay({ brokers }: Snapshot, nodeId: number): number | undefined {
  const delays = brokers.flatMap(
    ({ report }) => report?.followers.find((follower) => follower.nodeId === nodeId)?.delayMs ?? [],
  );
  return delays.length === 0 ? undefined : Math.min(...delays);
}

function median(values: readonly number[]): number | undefined {
  return values.toSorted((a, b) => a - b)[Math.floor((values.length - 1) / 2)];
}
