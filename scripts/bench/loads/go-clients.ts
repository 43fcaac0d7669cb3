/** The loads of franz-go, a Kafka client in Go. Each run has a process and a topic of its own. */
import { spawnSync } from "node:child_process";
import { createHash, randomUUID } from "node:crypto";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { cachedFolder, ROOT } from "../builds.ts";
import { CLIENT_CPU, cpuLabel } from "../costs.ts";
import { missingJava } from "../java.ts";
import { leavingDiskQuiet } from "../leaving-disk-quiet.ts";
import { lineAsker, startProgram } from "../programs.ts";
import type { Figures, Scenario, Setup, Work } from "../scenario.ts";
import { type Brokers, type KafkaLoad, onKafka, onQuire, startQuire, WARM_UP_SECONDS } from "./kafka-brokers.ts";
import type { DayTurn } from "./ordinary-day.ts";

const SOURCES = join(ROOT, "scripts", "bench", "loads", "go");
/** Kafka's default for `flush.messages`. */
const NEVER = String(2n ** 63n - 1n);
const TURN_SECONDS = 5;
const WARM_UP_RUN_SECONDS = 8;
/** A new topic gets load for this share of a turn first, so that buffers have grown and all followers are fetching. */
const LEAD_IN_SHARE = 0.1;
const COLD = { turnSeconds: 10, warmUpSeconds: 60 };

interface Shape {
  readonly recordBytes: number;
  readonly isBulk: boolean;
  /** Default: that of the run. */
  readonly fsync?: boolean;
}

const SMALL: Shape = { recordBytes: 1_024, isBulk: false };
const LOADS = {
  "bulk, 100 B": { recordBytes: 100, isBulk: true },
  "bulk, 1 KiB": { recordBytes: 1_024, isBulk: true },
  "64 small clients": SMALL,
};
const PAIRS: ReadonlyMap<string, Shape> = new Map(
  [true, false].flatMap((fsync) =>
    Object.entries(LOADS).map(([name, shape]) => [`${name}, ${fsync ? "with" : "without"} fsync`, { ...shape, fsync }]),
  ),
);

export const goObstacle: NonNullable<Scenario["obstacle"]> = (peer) =>
  spawnSync("go", ["version"]).status === 0 ? peer && missingJava() : "needs Go";

function goProgram(): string {
  const hash = createHash("sha256");
  for (const file of readdirSync(SOURCES)) hash.update(readFileSync(join(SOURCES, file)));
  return join(
    cachedFolder(`go-load-${hash.digest("hex").slice(0, 12)}`, 'go -C "$1" build -buildvcs=false -o "$PWD/load" .', [
      SOURCES,
    ]),
    "load",
  );
}

const argumentsOf = (flags: object): string[] => Object.entries(flags).map(([name, value]) => `-${name}=${value}`);

/** Creates a topic and connects the clients before `use`, and deletes the topic afterwards. */
function withClients<Result>(
  setup: Setup,
  brokers: Brokers,
  shape: Shape,
  use: (run: (seconds: number) => Promise<Work>) => Promise<Result>,
): Promise<Result> {
  const { recordBytes, isBulk, fsync = setup.fsync } = shape;
  const topic = `load-${randomUUID()}`;
  const flags = {
    brokers: brokers.addresses.join(),
    topic,
    create: fsync ? 1 : NEVER,
    bytes: recordBytes,
    bulk: isBulk,
    clients: setup.isSmoke ? 4 : 64,
  };
  return leavingDiskQuiet(async () => {
    const program = startProgram(goProgram(), argumentsOf(flags));
    const exited = once(program, "exit");
    const ask = lineAsker<Record<"records" | "recordsPerSecond" | "cpuSeconds", number>>(program, "the Go client");
    await ask("0");
    await brokers.onTopic?.(topic, fsync);
    const result = await use(async (seconds) => {
      const { records, recordsPerSecond: rate, cpuSeconds } = await ask(String(seconds));
      return {
        count: records,
        figures: { "records/s": rate, "MB/s": (rate * recordBytes) / 1e6, [CLIENT_CPU]: (1e6 * cpuSeconds) / records },
      };
    });
    program.stdin.end();
    if ((await exited)[0] !== 0) throw new Error(`the Go client has failed before it deleted ${topic}`);
    return result;
  });
}

/** Starts three producers that send `rate` records a second to a new topic, and three consumers. */
export async function startPacedClients({ fsync }: Setup, brokers: Brokers, rate: number) {
  const topic = "day";
  const flags = { brokers: brokers.addresses.join(), topic, create: fsync ? 1 : NEVER, rate };
  const ask = lineAsker<DayTurn>(startProgram(goProgram(), argumentsOf(flags)), "the Go client");
  await ask("0");
  await brokers.onTopic?.(topic, fsync);
  return (durationMs: number) => ask(String(durationMs / 1_000));
}

/** Warms up with all shapes in turn. A turn measures the shape of its part, or else small clients. */
function comparison(shapes: readonly Shape[]): Omit<Scenario, "title"> {
  const load: KafkaLoad = async (setup, brokers) => {
    const { warmUpSeconds = WARM_UP_SECONDS, turnSeconds = TURN_SECONDS, isSmoke } = setup;
    // Only the time under load counts, so a system that starts or creates topics slowly gets the same warm-up.
    const mixed = isSmoke
      ? []
      : Array.from({ length: Math.ceil(warmUpSeconds / WARM_UP_RUN_SECONDS / shapes.length) }, () => shapes).flat();
    for (const shape of mixed) await withClients(setup, brokers, shape, (run) => run(warmUpSeconds / mixed.length));
    const seconds = isSmoke ? turnSeconds / shapes.length : turnSeconds;
    return (part = "") =>
      withClients(setup, brokers, PAIRS.get(part) ?? SMALL, async (run) => {
        await run(LEAD_IN_SHARE * seconds);
        return await brokers.meter(() => run(seconds));
      });
  };
  return { load: onQuire(load), peers: { kafka: onKafka(load) }, obstacle: goObstacle };
}

export const goClients = comparison([SMALL]);
export const likeForLike = { ...comparison([...PAIRS.values()]), parts: [...PAIRS.keys()] };

async function coldAndWarm(setup: Setup): Promise<Figures> {
  const { warmUpSeconds = COLD.warmUpSeconds, turnSeconds = COLD.turnSeconds } = setup;
  await using brokers = await startQuire(setup);
  return await withClients(setup, brokers, SMALL, async (run) => {
    const cold = await brokers.meter(() => run(turnSeconds));
    await run(warmUpSeconds);
    const warm = await brokers.meter(() => run(turnSeconds));
    const both = (label: string) => ({
      [`cold, ${label}`]: Number(cold[label]),
      [`warm, ${label}`]: Number(warm[label]),
    });
    return {
      "cold, share of the warm rate": Number(cold["records/s"]) / Number(warm["records/s"]),
      ...both("records/s"),
      ...both(cpuLabel("record")),
    };
  });
}

export const coldBrokers: Omit<Scenario, "title"> = {
  load: async (setup) => () => coldAndWarm(setup),
  obstacle: goObstacle,
};
