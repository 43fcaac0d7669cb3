import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { LocalCluster } from "../../src/cli/local/local-cluster.js";
import { median, printFigure } from "./figures.js";
import { type MeasuredCluster, withCluster } from "./with-cluster.js";

const PAIRS = 5;
const WARM_UP_MS = 30_000;
const LOADED_MS = 40_000;
const IDLE_SCRAPES = 10;
const SCRAPE_MS = 2_000;
/** Node compiles the code for a scrape during the first ones, which a broker that runs for days does only once. */
const FIRST_SCRAPES = 200;
const PARTITIONS = 12;
const VALUE = "x".repeat(100);
/** The number of records that are sent before the producer waits for their acknowledgements. */
const RECORDS_AT_A_TIME = 1_200;
/** The unit of processor times in `/proc`. */
const TICK_MS = 10;

interface Pair {
  readonly monitored: MeasuredCluster;
  readonly plain: MeasuredCluster;
}

/**
 * Measures what monitoring costs. A cluster that is scraped and one without monitoring run at the same time, so that the noise of the machine affects both. Works
 * on Linux only.
 *
 * @param against the folder of another built version for the cluster without monitoring. Default: this version with `http.listen: off`
 */
export async function measureMonitoringCost(against: string | undefined): Promise<void> {
  const [loaded, idle]: [number[], number[]] = [[], []];
  const measure = async (pair: Pair): Promise<void> => {
    await Promise.all([pair.monitored, pair.plain].map(createConsumedTopic));
    for (let count = 0; count < FIRST_SCRAPES; count++) await scrape(pair.monitored.cluster);
    await costUnderLoad(pair, WARM_UP_MS);
    loaded.push(await costUnderLoad(pair, LOADED_MS));
    idle.push(await idleCost(pair));
  };
  for (let count = 0; count < PAIRS; count++) {
    await withCluster((monitored) => withCluster((plain) => measure({ monitored, plain }), { build: against }), { http: true });
  }
  print("monitoring: processor time per record at full load", loaded);
  print("monitoring: share of a core for an idle broker", idle);
}

async function createConsumedTopic({ quire }: MeasuredCluster): Promise<void> {
  const topic = quire.topic<string>("load");
  await topic.create({ partitions: PARTITIONS, replicas: 3 });
  await topic.consume("readers", () => undefined);
}

/**
 * Sends the same records to both clusters in step, and returns by which share the monitored one needs more processor time. Here, six brokers share the cores
 * of one machine. Scrapes therefore follow the processor time of a broker, which equals the real time if it is at full load on a core of its own.
 */
async function costUnderLoad({ monitored, plain }: Pair, durationMs: number): Promise<number> {
  const topics = [monitored, plain].map(({ quire }) => quire.topic<string>("load"));
  const [monitoredMs, plainMs] = [stopwatch(monitored), stopwatch(plain)];
  const untilMs = performance.now() + durationMs;
  for (let scrapes = 0; performance.now() < untilMs; ) {
    // The clusters take turns at being first.
    topics.reverse();
    await Promise.all(topics.flatMap((topic) => Array.from({ length: RECORDS_AT_A_TIME }, (_, at) => topic.send(VALUE, { partition: at % PARTITIONS }))));
    if (monitoredMs() < scrapes * SCRAPE_MS) continue;
    scrapes += 1;
    await scrape(monitored.cluster);
  }
  return monitoredMs() / plainMs() - 1;
}

/** Returns the share of a core that a monitored broker needs more. */
async function idleCost({ monitored, plain }: Pair): Promise<number> {
  const [monitoredMs, plainMs] = [stopwatch(monitored), stopwatch(plain)];
  for (let count = 0; count < IDLE_SCRAPES; count++) await Promise.all([scrape(monitored.cluster), sleep(SCRAPE_MS)]);
  return (monitoredMs() - plainMs()) / (IDLE_SCRAPES * SCRAPE_MS);
}

const scrape = ({ httpAddresses }: LocalCluster): Promise<unknown> =>
  Promise.all(httpAddresses.map(async (address) => await (await fetch(`http://${address}/metrics`)).arrayBuffer()));

/** Returns a function for the processor time that the average broker has used since this call, in all its threads. */
function stopwatch({ cluster: { brokers } }: MeasuredCluster): () => number {
  const usedMs = (): number => {
    const ticks = brokers.flatMap(({ pid }) => readFileSync(`/proc/${pid}/stat`, "latin1").split(") ")[1]?.split(" ").slice(11, 13) ?? []);
    return (TICK_MS * ticks.reduce((sum, field) => sum + Number(field), 0)) / brokers.length;
  };
  const beganMs = usedMs();
  return () => usedMs() - beganMs;
}

function print(what: string, shares: readonly number[]): void {
  const inPercent = (share: number): string => `${share < 0 ? "" : "+"}${(100 * share).toFixed(1)} %`;
  printFigure(what, `${inPercent(median(shares))} (median of ${shares.map(inPercent).join(", ")})`);
}
