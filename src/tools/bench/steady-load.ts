import type { CreateTopicOptions } from "../../client/index.ts";
import { Load, type Totals } from "./load.ts";
import type { Measured } from "./result.ts";
import type { Testbed } from "./testbed.ts";
import { measurePhase, watchForSamples, watchLoad } from "./watch-load.ts";
import type { Job } from "./workers/worker-messages.ts";

const FILL_TIMEOUT_MS = 3_600_000;

export interface Timing {
  /** The time for which the load runs before the measurement. */
  readonly warmUpMs: number;
  readonly measuredMs: number;
}

interface SteadyPlan {
  readonly topic: CreateTopicOptions;
  readonly timing: Timing;
  readonly jobs: readonly Job[];
  readonly rate: number;
}

/** Measures producers, and consumers if there are any, on a new topic. */
export async function measureSteady(testbed: Testbed, { topic, timing, jobs, rate }: SteadyPlan): Promise<Measured> {
  await testbed.createTopic(topic);
  return await measureSteadyLoad(testbed, jobs, timing, rate);
}

/**
 * Runs a load, and measures it after the warm-up.
 *
 * @param rate the intended records per second; 0 for as many as possible
 */
export async function measureSteadyLoad(
  testbed: Testbed,
  jobs: readonly Job[],
  { warmUpMs, measuredMs }: Timing,
  rate = 0,
): Promise<Measured> {
  const load = await Load.start(testbed, jobs);
  await watchLoad(testbed, load, { what: "warming up", timeoutMs: warmUpMs });
  const phase = await measurePhase(testbed, load, "measured", () =>
    watchForSamples(testbed, load, "measuring", measuredMs),
  );
  const figures =
    rate > 0 && phase.acknowledged !== undefined
      ? { acknowledgedOfWanted: phase.acknowledged.recordsPerSecond / rate }
      : {};
  return { phases: [phase], totals: await load.end(), figures };
}

/** Runs producers until the topic has at least `bytes` of records, but for at most `FILL_TIMEOUT_MS`. */
export async function fillTopic(
  testbed: Testbed,
  jobs: readonly Job[],
  bytes: number,
): Promise<{ readonly totals: Totals; readonly megabytesPerSecond: number | undefined }> {
  const load = await Load.start(testbed, jobs);
  const phase = await measurePhase(testbed, load, "filling", () =>
    watchLoad(testbed, load, {
      what: "filling",
      timeoutMs: FILL_TIMEOUT_MS,
      share: () => load.now("produce").bytes / bytes,
    }),
  );
  return { totals: await load.end(), megabytesPerSecond: phase.acknowledged?.megabytesPerSecond };
}
