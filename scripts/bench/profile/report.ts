/** Relates the costs of each process to the traffic of the whole cluster. */
import { type Cost, costsOf, heapSamples, sum, THREAD_LINES, timeCosts } from "./attribute.ts";
import type { Instrument, Recorded, Recordings, Traffic } from "./probe/probe-messages.ts";
import type { SourceFiles } from "./source-files.ts";
import { STAGES } from "./stages.ts";

/**
 * The recordings of each instrument, by the names of the processes. `lacksTraffic`: a broker has ended meanwhile, and
 * its count of batches is lost.
 */
export type Recording = { readonly [Name in Instrument]: ReadonlyMap<string, Recorded<Name>> } & {
  readonly lacksTraffic?: boolean;
};

/**
 * Seconds or bytes, for each second, batch and byte of the cluster's traffic. The last two are undefined if there is no
 * traffic, or it is unknown.
 */
export interface Rates {
  readonly perSecond: number;
  readonly perBatch: number | undefined;
  readonly perByte: number | undefined;
}

export interface Table {
  readonly total: Rates;
  readonly stages: readonly (Rates & { readonly stage: string })[];
  /** The most costly first. */
  readonly sites: readonly (Rates & { readonly stage: string; readonly site: string })[];
}

export interface ProcessReport {
  readonly name: string;
  /** The part of the event loop's time that its system calls take. Undefined without `/proc`. */
  readonly loopKernelShare: number | undefined;
  readonly time: Table;
  /** A table is undefined if the phase has ended before its instrument ran. */
  readonly objects: Table | undefined;
  readonly buffers: Table | undefined;
  readonly copies: Table | undefined;
  readonly checksums: Table | undefined;
}

export interface Report {
  /** While the time was measured. Undefined if it is unknown. */
  readonly trafficPerSecond: Traffic | undefined;
  readonly processes: readonly ProcessReport[];
}

interface ReportOptions {
  readonly sources: SourceFiles;
  readonly sitesMax: number;
}

/**
 * The process of the scenario itself is shown only if it takes this share of a core, which it does if it is the client
 * too.
 */
const BENCHMARK_SHARE_MIN = 0.05;
const LINES: readonly string[] = [...STAGES, ...THREAD_LINES];

export function createReport(recording: Recording, { sources, sitesMax }: ReportOptions): Report {
  const isShown = ([name, time]: [string, Recorded<"time">]): boolean =>
    name !== "benchmark" || time.recording.cpuSeconds / time.seconds >= BENCHMARK_SHARE_MIN;
  const names = [...recording.time].filter(isShown).map(([name]) => name);
  const groupOf = (name: string): string => (name.startsWith("broker ") ? "mean of the brokers" : name);
  const trafficOf = (all: ReadonlyMap<string, Recorded<Instrument>>): Traffic | undefined =>
    recording.lacksTraffic ? undefined : trafficPerSecond(all);
  const processes = [...new Set(names.sort().map(groupOf))].map((group): ProcessReport => {
    const members = names.filter((name) => groupOf(name) === group);
    const tableFrom = <Name extends Instrument>(
      all: ReadonlyMap<string, Recorded<Name>>,
      costs: (recorded: Recordings[Name]) => readonly Cost[],
    ): Table => {
      const own = members.flatMap((name) => all.get(name) ?? []);
      const perSecond = own.flatMap((each) =>
        costs(each.recording).map((cost) => ({ ...cost, amount: cost.amount / each.seconds / own.length })),
      );
      return tableOf(perSecond, trafficOf(all), sitesMax);
    };
    const bytes = (what: keyof Recordings["bytes"]) =>
      recording.bytes.size === 0 ? undefined : tableFrom(recording.bytes, (all) => costsOf(all[what], sources));
    return {
      name: group,
      loopKernelShare: loopKernelShare(members.flatMap((name) => recording.time.get(name)?.recording.threads ?? [])),
      time: tableFrom(recording.time, (time) => timeCosts(time, sources)),
      objects:
        recording.heap.size === 0
          ? undefined
          : tableFrom(recording.heap, ({ head }) => costsOf(heapSamples(head), sources)),
      buffers: bytes("buffers"),
      copies: bytes("copies"),
      checksums: bytes("checksums"),
    };
  });
  return { trafficPerSecond: trafficOf(recording.time), processes };
}

/** Each process has recorded for a slightly different time. */
function trafficPerSecond(all: ReadonlyMap<string, Recorded<Instrument>>): Traffic {
  const rate = (field: keyof Traffic): number =>
    [...all.values()].reduce((total, { traffic, seconds }) => total + traffic[field] / seconds, 0);
  return { batches: rate("batches"), records: rate("records"), bytes: rate("bytes") };
}

function loopKernelShare(threads: Recordings["time"]["threads"]): number | undefined {
  const loops = threads.filter(({ kind }) => kind === "event loop");
  const kernel = loops.reduce((total, { kernelSeconds }) => total + kernelSeconds, 0);
  const all = loops.reduce((total, { userSeconds }) => total + userSeconds, kernel);
  return all > 0 ? kernel / all : undefined;
}

function tableOf(costs: readonly Cost[], traffic: Traffic | undefined, sitesMax: number): Table {
  const { batches = 0, bytes = 0 } = traffic ?? {};
  const rates = (perSecond: number): Rates => ({
    perSecond,
    perBatch: batches > 0 ? perSecond / batches : undefined,
    perByte: bytes > 0 ? perSecond / bytes : undefined,
  });
  const bySite = new Map<string, { readonly stage: string; readonly site: string; readonly amount: number }>();
  for (const { stage, site, amount } of costs) {
    const key = `${stage} ${site}`;
    if (site !== undefined) bySite.set(key, { stage, site, amount: amount + (bySite.get(key)?.amount ?? 0) });
  }
  const sites = [...bySite.values()].sort((a, b) => b.amount - a.amount).slice(0, sitesMax);
  const stages = LINES.map((stage) => ({ stage, ...rates(sum(costs.filter((cost) => cost.stage === stage))) }));
  return {
    total: rates(sum(costs)),
    stages: stages.filter(({ perSecond }) => perSecond !== 0),
    sites: sites.map(({ stage, site, amount }) => ({ stage, site, ...rates(amount) })),
  };
}
