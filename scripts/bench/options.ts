/** Reads the command line of `npm run bench`. */
import { parseArgs } from "node:util";
import { prose } from "../../src/cli/output/print.ts";
import { MANUAL_ROWS, manualArguments } from "./manual-table.ts";
import type { Setup } from "./scenario.ts";
import { SCENARIOS } from "./scenarios.ts";

export const USAGE = `npm run bench -- SCENARIO … [options]

Measures scenarios with three real brokers on this machine. Each takes one to a few minutes.

  --list             List the scenarios and their peers
  --against OTHER    Run OTHER in alternating turns, and print the ratios. OTHER is a commit, the folder of a built
                     checkout, the path of a node program, a peer of the scenario, or another scenario. May be repeated
  --no-fsync         Let Quire and its peers acknowledge records without a sync
  --part TEXT        Measure only the parts of like-for-like or bystander whose names contain TEXT. May be repeated
  --rounds N         Turns of each side. Default: 3
  --seconds N        Length of a turn. Default: that of the scenario
  --warm-up N        Seconds of load before the measurement. Default: that of the scenario
  --devices N        Connections of mqtt-idle, or sessions and retained names of mqtt-fleet
  --partitions N     Partitions of small-partitions and parked-partitions, or queues of many-queues
  --megabytes N      History of tiered-read and tiered-replace
  --objects N        Objects of tiered-objects
  --folder-store     Let tiered-produce and tiered-replace upload to a folder instead of MinIO
  --profile          Print where each process spends CPU time, allocates and copies, in the first selected part
  --trace            Count the timers, turns and thread-pool hops of the brokers, by origin. Times then mean nothing
  --json             Print the figures of all rounds, or the profile, as one line of JSON for each scenario
  --smoke            Run one tiny turn, to see that a scenario works. Without a scenario, runs all
  --table            Measure and print the table of docs/operate/performance.md, in about 100 minutes, or the rows of the given scenarios

Examples:
  npm run bench -- end-to-end-1k --against HEAD~1
  npm run bench -- jobs --against bullmq --against rabbitmq
  npm run bench -- tls --against end-to-end-1k
  npm run bench -- many-clients --profile`;

export interface Options extends Readonly<Record<"help" | "list" | "profile" | "json" | "table", boolean>> {
  readonly scenarios: readonly string[];
  readonly against: readonly string[];
  readonly parts: readonly string[];
  readonly rounds: number;
  readonly setup: Omit<Setup, "build">;
}

const SMOKE = { rounds: 1, warmUpSeconds: 0.5, turnSeconds: 1 };
const ROUNDS = 3;

export const listScenarios = (): string =>
  prose([
    ["SCENARIO", "PEERS", "LOAD"],
    ...[...SCENARIOS].map(([name, { peers = {}, title }]) => [name, Object.keys(peers).join(", "), title]),
  ]);

/** @throws Error with a message for the user */
export function readOptions(args: readonly string[]): Options {
  const [text, flag] = [{ type: "string" }, { type: "boolean", default: false }] as const;
  const flags = {
    help: flag,
    list: flag,
    profile: flag,
    trace: flag,
    json: flag,
    table: flag,
    smoke: flag,
    "no-fsync": flag,
    "folder-store": flag,
  };
  const { values, positionals: scenarios } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      ...flags,
      against: { type: "string", multiple: true },
      part: { type: "string", multiple: true },
      rounds: text,
      seconds: text,
      "warm-up": text,
      devices: text,
      partitions: text,
      megabytes: text,
      objects: text,
    },
  });
  const { help, list, profile, json, table, smoke, against = [], part: parts = [] } = values;
  const unknown = scenarios.find((name) => !SCENARIOS.has(name));
  if (unknown !== undefined) throw new Error(`There is no scenario ${unknown}; --list shows them`);
  const known = scenarios.flatMap((name) => SCENARIOS.get(name)?.parts ?? []);
  const unmatched = parts.find((part) => !known.some((name) => name.includes(part)));
  if (unmatched !== undefined)
    throw new Error(`--part ${unmatched} matches no part of these scenarios; they have: ${known.join("; ") || "none"}`);
  if (profile && against.length > 0) throw new Error("--profile records one side; leave out --against");
  if (
    table &&
    (scenarios.some((name) => !MANUAL_ROWS.has(name)) || against.length > 0 || profile || json || values["no-fsync"])
  ) {
    throw new Error(
      "--table has fixed scenarios and settings; " +
        "give only scenarios of its rows, --rounds, --seconds, --warm-up or --smoke with it",
    );
  }
  const numberOf = (
    name: "rounds" | "seconds" | "warm-up" | "devices" | "partitions" | "megabytes" | "objects",
    min: number,
  ): number | undefined => {
    const given = values[name];
    if (given !== undefined && !(Number(given) >= min && Number.isFinite(Number(given))))
      throw new Error(`--${name} ${given} is not a number of at least ${min}`);
    return given === undefined ? undefined : Number(given);
  };
  const presets = smoke ? SMOKE : undefined;
  return {
    ...{ list, profile, json, table, against, parts },
    help: help || (scenarios.length === 0 && !list && !table && !smoke),
    scenarios: scenarios.length > 0 ? scenarios : [...(table ? MANUAL_ROWS : SCENARIOS).keys()],
    rounds: numberOf("rounds", 1) ?? presets?.rounds ?? ROUNDS,
    setup: {
      fsync: !values["no-fsync"],
      isSmoke: smoke,
      warmUpSeconds: numberOf("warm-up", 0) ?? presets?.warmUpSeconds,
      turnSeconds: numberOf("seconds", 0.1) ?? presets?.turnSeconds,
      devices: numberOf("devices", 1),
      partitions: numberOf("partitions", 1),
      megabytes: numberOf("megabytes", 1),
      objects: numberOf("objects", 1),
      folderStore: values["folder-store"],
      isTraced: values.trace,
    },
  };
}

/** Returns the options of each row of `--table`, by scenario. The given options replace those of the row. */
export function readTableOptions(args: readonly string[]): Map<string, Options> {
  const { scenarios, setup } = readOptions(args);
  const given = args.filter((arg) => arg !== "--table" && !scenarios.includes(arg));
  return new Map(
    scenarios.map((scenario) => {
      // Such a row names a command of `quire bench`, which measures once.
      const rounds = SCENARIOS.get(scenario)?.command === undefined ? [] : ["--rounds", "1"];
      return [scenario, readOptions([...manualArguments(scenario, setup.isSmoke), ...rounds, ...given])];
    }),
  );
}
