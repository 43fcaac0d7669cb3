/** The types that all scenarios share, and the warm-up of a load. */
import type { Build } from "./builds.ts";

/**
 * Measured values by their labels, which include the units. The first one is the main figure. NaN means that a value is
 * unknown.
 */
export type Figures = Readonly<Record<string, number>>;

/** Measures once. Between its turns a load must be idle, because the other sides of a comparison run then. */
export type Turn = (part?: string) => Promise<Figures>;

/**
 * Starts the servers and clients of a scenario, and warms them up. It needs no cleanup: its programs and temporary
 * files end with its side.
 */
export type Load = (setup: Setup) => Promise<Turn>;

export interface Setup {
  readonly build: Build;
  /** Whether servers sync records before they acknowledge them. */
  readonly fsync: boolean;
  /** Whether to use tiny amounts, which only show that the scenario works. */
  readonly isSmoke: boolean;
  /** These two replace the times of the scenario. */
  readonly warmUpSeconds: number | undefined;
  readonly turnSeconds: number | undefined;
  /** Replaces the size of an MQTT fleet. */
  readonly devices: number | undefined;
  /** Replaces the number of small partitions or queues. */
  readonly partitions: number | undefined;
  /** These two replace the size of a tiered history. */
  readonly megabytes: number | undefined;
  readonly objects: number | undefined;
  /** Whether the object store is a folder instead of MinIO. */
  readonly folderStore: boolean;
  /** Whether brokers count their timers, turns of the event loop and other steps. */
  readonly isTraced?: boolean;
}

export const PEERS = ["kafka", "bullmq", "rabbitmq", "mosquitto", "nats", "rocketmq", "baseline"] as const;
export type Peer = (typeof PEERS)[number];

export interface Scenario {
  readonly title: string;
  readonly load: Load;
  /** The `quire bench` command with this load, if there is one. */
  readonly command?: string;
  /**
   * The names of several loads that share the servers and their warm-up. Each has rounds of its own, whose turns get
   * its name.
   */
  readonly parts?: readonly string[];
  /** The same load on other systems. Their figures have the same labels. */
  readonly peers?: Readonly<Partial<Record<Peer, Load>>>;
  /** Returns what this machine lacks for a side of the scenario, if anything. */
  readonly obstacle?: (peer: Peer | undefined, setup: Setup) => string | undefined;
}

/**
 * The result of some seconds of load. `count` is the number of records, jobs or transactions, by which costs are
 * divided.
 */
export interface Work {
  readonly count: number;
  readonly figures: Figures;
}

/** Runs work, and adds the servers' costs to its figures. */
export interface Meter {
  (work: () => Promise<Work>): Promise<Figures>;
  /** Returns the ids of the servers' processes. */
  readonly pids?: () => readonly number[];
}

const TURN_SECONDS = 8;

interface SteadyLoad {
  readonly warmUpSeconds: number;
  readonly meter: Meter;
  readonly run: (durationMs: number) => Promise<Work>;
}

/** Warms up servers that stay up for all turns, and returns the turn. */
export async function warmUp(setup: Setup, { warmUpSeconds, meter, run }: SteadyLoad): Promise<Turn> {
  const turnMs = 1_000 * (setup.turnSeconds ?? TURN_SECONDS);
  const warmMs = performance.now() + 1_000 * (setup.warmUpSeconds ?? warmUpSeconds);
  while (performance.now() < warmMs) await run(Math.ceil(Math.min(turnMs, warmMs - performance.now())));
  return () => meter(() => run(turnMs));
}

export const perSecond = (count: number, sinceMs: number): number => (1_000 * count) / (performance.now() - sinceMs);

/** NaN without values. */
export const quantile = (values: readonly number[], share: number): number =>
  values.toSorted((a, b) => a - b)[Math.floor((values.length - 1) * share)] ?? Number.NaN;

/** Calls `act` with the numbers below `count`, of which `atOnce` are in progress at a time. */
export async function forEachNumber(
  count: number,
  atOnce: number,
  act: (number: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) await act(next++);
  };
  await Promise.all(Array.from({ length: atOnce }, work));
}
