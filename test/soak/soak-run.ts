import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { judgeGrowth, type Sample } from "./judge-growth.ts";
import { NODE_IDS, SoakCluster } from "./soak-cluster.ts";
import { SoakLoad } from "./soak-load.ts";
import { lineOf, type SoakReport, tableOfTallies, tableOfTrends } from "./soak-report.ts";
import { timing } from "./timing.ts";

/** In a shorter run, the warm-up ends before retention and expiry have begun. */
export const JUDGED_MINUTES_MIN = 30;
/** This broker restarts only during the warm-up and after the last sample, so that its leaks add up. */
const WITNESS = 1;
const SAMPLES_FILE = "samples.jsonl";

export interface SoakOptions {
  readonly folder: string;
  readonly minutes: number;
  readonly savesHeaps: boolean;
  readonly report: SoakReport;
  /** Ends the run early. It is then not judged. */
  readonly signal: AbortSignal;
}

/** Runs a soak, and writes its problems into the report. */
export async function runSoak({ folder, minutes, savesHeaps, report, signal }: SoakOptions): Promise<void> {
  const { onProblem, onError } = report;
  const onLine = (nodeId: number, line: string): void => report.append(`broker-${nodeId}.log`, line);
  const cluster = await SoakCluster.start({ folder, onLine, onProblem });
  const load = new SoakLoad(cluster, { onProblem, onError });
  const [startMs, durationMs] = [performance.now(), minutes * 60_000];
  const passedMs = (): number => performance.now() - startMs;
  /** Waits until a time of the run. Returns whether the run still lasts then. */
  const reaches = async (atMs: number): Promise<boolean> => {
    await sleep(Math.max(0, Math.min(atMs, durationMs) - passedMs()), undefined, { signal }).catch(() => {});
    return !signal.aborted && atMs < durationMs && passedMs() < durationMs;
  };
  const restart = async (nodeIds: readonly number[]): Promise<void> => {
    for (const nodeId of nodeIds) {
      report.event(`restarting broker ${nodeId}`);
      await cluster.restart(nodeId).catch((thrown) => onProblem(`the restart of broker ${nodeId}: ${thrown}`));
    }
  };

  const samples: Sample[] = [];
  const sample = async (): Promise<Sample[]> => {
    const taken = await cluster.sample(passedMs()).catch((thrown) => {
      onProblem(`a sample: ${thrown}`);
      return [];
    });
    samples.push(...taken);
    for (const each of taken) report.append(SAMPLES_FILE, JSON.stringify(each));
    return taken;
  };
  const takeSamples = async (): Promise<void> => {
    for (let atMs = timing.sampleMs; await reaches(atMs); atMs += timing.sampleMs) {
      const taken = await sample();
      if (atMs % timing.lineMs === 0)
        report.event(`minute ${atMs / 60_000}: ${lineOf([...load.tallies.values()], taken)}`);
    }
  };
  const restartInTurn = async (): Promise<void> => {
    const firstMs = Math.min(timing.restartMs / 2, durationMs / 8);
    for (let atMs = firstMs; await reaches(atMs); atMs += timing.restartMs)
      await restart(NODE_IDS.filter((nodeId) => nodeId !== WITNESS || atMs === firstMs));
  };
  const saveHeaps = async (): Promise<void> => {
    for (const share of savesHeaps ? [0.4, 0.95] : []) if (await reaches(share * durationMs)) cluster.saveHeap(WITNESS);
  };
  await Promise.all([takeSamples(), restartInTurn(), saveHeaps()]);

  const lastSamples = await sample();
  const { user, system } = process.cpuUsage();
  const cores = (seconds: number): string => ((1_000 * seconds) / passedMs()).toFixed(2);
  report.event(`end: ${lineOf([...load.tallies.values()], lastSamples)}`);
  report.event(`cores in use: ${cores(cluster.cpuSeconds)} by brokers, ${cores((user + system) / 1e6)} by clients`);
  const isJudged = minutes >= JUDGED_MINUTES_MIN && !signal.aborted;
  if (isJudged) {
    reportGrowth(report, samples, durationMs);
    await restart(NODE_IDS);
  } else report.print(`Growth is judged only after a whole run of ${JUDGED_MINUTES_MIN} minutes or more.`);
  await load.stop();
  await cluster.stop();

  report.print(`\n${tableOfTallies(load.tallies)}\n`);
}

/** Judges the samples in the folder of an earlier run, which lasted `minutes`. */
export function judgeAgain({ folder, minutes, report }: Pick<SoakOptions, "folder" | "minutes" | "report">): void {
  const lines = readFileSync(join(folder, SAMPLES_FILE), "utf8").split("\n").filter(Boolean);
  const samples = lines.map((line) => JSON.parse(line) as Sample);
  reportGrowth(report, samples, minutes * 60_000);
}

function reportGrowth(report: SoakReport, samples: readonly Sample[], durationMs: number): void {
  const { trends, problems } = judgeGrowth(samples, durationMs);
  report.print(`\n${tableOfTrends(trends)}\n`);
  for (const problem of problems) report.onProblem(problem);
}
