import { setTimeout as sleep } from "node:timers/promises";
import { ExitCode } from "../../src/cli/command-line/exit-codes.ts";
import { untilClusterComplete } from "../../src/cli/status/until-complete.ts";
import type { SeededRandom } from "../core/consensus/seeded-random.ts";
import { compareReplicas } from "./compare-replicas.ts";
import type { ContinuousReader } from "./continuous-reader.ts";
import type { Fault } from "./fault.ts";
import type { FaultCluster } from "./fault-cluster.ts";
import type { Load } from "./fault-load.ts";
import type { Verdict } from "./send-ledger.ts";
import type { Timeline } from "./timeline.ts";

const POLL_MS = 10;
/** The time without a fault before each one. */
const PAUSE_MS = 300;
/** After this time, service counts as lost for good. */
const GIVE_UP_MS = 60_000;

export interface Trial {
  readonly fault: string;
  readonly victim: number;
  readonly lastedMs: number;
  /** The longest time without an acknowledgement, in the worst partition. */
  readonly longestGapMs: number;
  /** When all partitions acknowledged again during the fault; undefined if the fault takes away a quorum. */
  readonly servedAfterMs: number | undefined;
  readonly backAfterMs: number;
  readonly verdict: Verdict;
  /** The exceeded time limits. */
  readonly late: readonly string[];
  /** Errors that are not a matter of time. */
  readonly problems: readonly string[];
}

export interface TrialOptions {
  readonly cluster: FaultCluster;
  readonly load: Load;
  readonly reader: ContinuousReader;
  readonly fault: Fault;
  readonly random: SeededRandom;
  /** Multiplies the time limits, for slow or busy machines. */
  readonly patience: number;
  readonly timeline: Timeline;
}

/**
 * Injects a fault, ends it, waits for the cluster to recover and reads all replicas. @throws Error if the cluster does
 * not recover
 */
export async function tryFault(options: TrialOptions): Promise<Trial> {
  const { cluster, load, reader, fault, random, patience, timeline } = options;
  await sleep(PAUSE_MS);
  const victim = await leaderOf(load, random.below(load.partitions));
  load.resetGaps();
  const late: string[] = [];
  const beginMs = performance.now();
  timeline.beginPhase(`fault "${fault.name}" begins at broker ${victim}`);
  const heal = await fault.start({ cluster, victim, random });
  const begunMs = performance.now();
  let servedAfterMs: number | undefined;
  if (fault.servedMs !== undefined) {
    servedAfterMs = await untilServed(load, begunMs);
    if (servedAfterMs > fault.servedMs * patience)
      late.push(`served again after ${ms(servedAfterMs)} instead of ${ms(fault.servedMs * patience)}`);
  }
  await sleep(Math.max(0, begunMs + fault.lastsMs - performance.now()));
  const healMs = performance.now();
  timeline.beginPhase(`fault "${fault.name}" ends`);
  // The full load takes all processor time of a slow machine. The time of the recovery would then depend on what is
  // left for a broker that starts.
  await load.slowerDuring(patience, async () => {
    await heal();
    await untilClusterComplete(cluster.addresses, { brokers: cluster.nodeIds.length, timeoutMs: GIVE_UP_MS });
  });
  await untilServed(load, healMs);
  const backAfterMs = performance.now() - healMs;
  if (backAfterMs > fault.backMs * patience)
    late.push(`back after ${ms(backAfterMs)} instead of ${ms(fault.backMs * patience)}`);
  const longestGapMs = load.longestGapMs;
  timeline.beginPhase("the cluster is complete; the test moves leaderships to read each replica");
  const verdict = await compareReplicas({ load, reader, patience });
  const problems = [...verdict.differences, ...bugsOf(cluster)];
  return {
    fault: fault.name,
    victim,
    lastedMs: healMs - beginMs,
    longestGapMs,
    servedAfterMs,
    backAfterMs,
    verdict,
    late,
    problems,
  };
}

/**
 * Waits until every partition has acknowledged a record that was sent after `sinceMs`. Returns the time that this took.
 */
async function untilServed(load: Load, sinceMs: number): Promise<number> {
  for (;;) {
    const missing = load.notServedSince(sinceMs);
    const passedMs = performance.now() - sinceMs;
    if (missing.length === 0) return passedMs;
    if (passedMs > GIVE_UP_MS)
      throw new Error(`partitions ${missing.join(", ")} have acknowledged nothing for ${ms(passedMs)}`);
    await sleep(POLL_MS);
  }
}

async function leaderOf(load: Load, partition: number): Promise<number> {
  for (;;) {
    const leader = (await load.topic.partitions())[partition]?.leader;
    if (leader !== undefined) return leader;
    await sleep(POLL_MS);
  }
}

/** Returns the brokers that have ended because of a broken invariant or an unhandled error, each one once. */
function bugsOf(cluster: FaultCluster): string[] {
  const bugs = cluster.deaths.filter(({ how }) => how === `exit code ${ExitCode.bug}`);
  cluster.deaths.length = 0;
  return bugs.map(({ nodeId }) => `broker ${nodeId} ended because of a bug; see its log`);
}

const ms = (value: number): string => `${Math.round(value).toLocaleString("en")} ms`;
