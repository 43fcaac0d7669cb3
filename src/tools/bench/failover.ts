import type { CreateTopicOptions } from "../../client/index.ts";
import { Load, NO_RECORDS, type Totals } from "./load.ts";
import type { Measured, NamedPhase } from "./result.ts";
import { median } from "./statistics.ts";
import type { Timing } from "./steady-load.ts";
import type { Testbed } from "./testbed.ts";
import { measurePhase, showDuring, watchForSamples, watchLoad } from "./watch-load.ts";
import type { ProduceJob } from "./workers/worker-messages.ts";

interface FailoverPlan {
  readonly topic: CreateTopicOptions;
  readonly timing: Timing;
  readonly producing: readonly ProduceJob[];
  readonly rounds: number;
}

/** Measures how long acknowledgements pause when a leader is killed. */
export async function measureFailover(
  testbed: Testbed,
  { topic, timing, producing, rounds }: FailoverPlan,
): Promise<Measured> {
  await testbed.createTopic(topic);
  const phases: NamedPhase[] = [];
  const pauses: number[] = [];
  let totals = NO_RECORDS;
  for (let number = 1; number <= rounds; number++) {
    const round = await failoverRound(testbed, producing, `round ${number}`, timing);
    phases.push(round.phase);
    pauses.push(round.pauseMs);
    totals = {
      ...round.totals,
      acknowledged: totals.acknowledged + round.totals.acknowledged,
      failed: totals.failed + round.totals.failed,
    };
  }
  return {
    phases,
    totals,
    figures: { longestPauseMsMedian: median(pauses), longestPauseMsMax: Math.max(...pauses), longestPausesMs: pauses },
  };
}

interface Round {
  readonly phase: NamedPhase;
  readonly pauseMs: number;
  readonly totals: Totals;
}

/** Kills the leader of partition 0 after a third of the measured time, and restarts it after the measurement. */
async function failoverRound(
  testbed: Testbed,
  jobs: readonly ProduceJob[],
  name: string,
  { warmUpMs, measuredMs }: Timing,
): Promise<Round> {
  const load = await Load.start(testbed, jobs);
  await watchLoad(testbed, load, { what: "warming up", timeoutMs: warmUpMs });
  const [state] = await testbed.topic.partitions({ signal: testbed.signal });
  const leader = testbed.cluster.broker(state?.leader ?? 1);
  const phase = await measurePhase(testbed, load, name, async () => {
    await watchForSamples(testbed, load, `${name}, before`, measuredMs / 3);
    leader.signal("SIGKILL");
    await watchLoad(testbed, load, {
      what: `${name}, broker ${leader.nodeId} killed`,
      timeoutMs: (measuredMs * 2) / 3,
    });
  });
  const pauseMs = load.longestPauseMs;
  const totals = await load.end();
  await showDuring(
    testbed.host,
    `broker ${leader.nodeId} restarts`,
    leader.start().then(() => testbed.untilComplete()),
  );
  return { phase, pauseMs, totals };
}
