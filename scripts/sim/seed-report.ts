import { plural } from "../../src/base/text/format.ts";
import { coverageOf, type Reach } from "../../test/simulation/run/mix/coverage.ts";
import type { Mode, PlanOptions } from "../../test/simulation/run/plan.ts";
import { simulatedClients } from "../../test/simulation/run/simulated-clients.ts";
import type { Tally } from "../../test/simulation/run/tally.ts";

export type { Mode };

export interface Total {
  readonly seeds: number;
  readonly violations: number;
  readonly tally: Tally;
  readonly realMs?: number;
}

const HOUR_MS = 3_600_000;
const figure = (value: number): string => Math.round(value).toLocaleString("en");

/** Summarises all runs in one line. */
export function summaryOf({ seeds, violations, tally, realMs }: Total): string {
  const faults = Object.entries(tally.faults).sort(([, a], [, b]) => b - a);
  const injected = faults.reduce((sum, [, count]) => sum + count, 0);
  const byKind = faults.map(([kind, count]) => `${kind} ${figure(count)}`).join(", ");
  const hours = tally.simulatedMs / HOUR_MS;
  const pace = realMs === undefined ? "" : ` in ${figure(realMs / 1_000)} s`;
  const { jobCalls, repeatedCalls, lostLeases, deadLetters, carried } = tally;
  const logs =
    `${figure(tally.acknowledged)} acknowledgements checked, ${figure(tally.merged)} merged entries, ` +
    `${figure(tally.read)} records read, ` +
    `${figure(tally.handled)} handled in groups with ${figure(tally.commits)} commits, `;
  const jobs =
    `${figure(jobCalls)} calls for jobs (${figure(repeatedCalls)} repeated, ${figure(lostLeases)} lost leases, ` +
    `${figure(deadLetters)} dead letters, ${figure(carried)} entries carried forward), `;
  const transactions =
    `${figure(tally.transactions)} transactions (${figure(tally.committedRecords)} records committed, ` +
    `${figure(tally.abortedRecords)} aborted), `;
  const moves =
    `${figure(tally.movedReplicas)} replicas moved away, ${figure(tally.removedBrokers)} brokers removed, ` +
    `${figure(tally.rebuiltBrokers)} rebuilt, `;
  const compaction =
    `${figure(tally.keyedRecords)} records with keys (${figure(tally.compactedRecords)} removed by compaction, ` +
    `${figure(tally.views)} views compared), `;
  const workloads = (["protocol", "jobs", "tiers"] as const).map((workload) => {
    const counts = Object.entries(tally[workload]).map(([what, count]) => `${figure(count)} ${what}`);
    return counts.length === 0 ? "" : `${workload === "protocol" ? "clients" : workload} (${counts.join(", ")}), `;
  });
  return (
    `${plural(seeds, "seed")}, ${hours.toFixed(2)} simulated hours${pace}, ${figure(tally.events)} events, ` +
    `${figure(tally.elections)} elections, ` +
    `${figure(injected)} faults (${byKind}), ${tally.acknowledged === 0 ? "" : logs}` +
    `${jobCalls === 0 ? "" : jobs}${tally.transactions === 0 ? "" : transactions}${tally.keyedRecords === 0 ? "" : compaction}${workloads.join("")}${tally.movedReplicas === 0 ? "" : moves}${figure(tally.halted)} ` +
    `halted in doubt, ${figure(violations)} violations`
  );
}

export interface Failure extends PlanOptions {
  readonly seed: number;
  readonly report: string;
}

const PROTOCOLS = simulatedClients.map(({ name }) => name);
const OWN_CLIENTS = ["mixed", "queues", "transactions", "compaction", "jobs"] as const;
const SWITCHES = [...OWN_CLIENTS, "operations", "tiers"] as const;
/** The options of `npm run sim` that select the clients. They exclude each other. */
export const CLIENTS: readonly string[] = [...OWN_CLIENTS, ...PROTOCOLS];

/** The options of `npm run sim` that select a workload. */
export const WORKLOADS: readonly string[] = [...SWITCHES, ...PROTOCOLS];

/** Returns the options of a run for those options of `npm run sim` that are given. */
export const workloadsOf = (isGiven: (option: string) => boolean): Partial<PlanOptions> => ({
  ...Object.fromEntries(SWITCHES.filter(isGiven).map((name) => [name, true])),
  protocol: PROTOCOLS.find(isGiven),
});

export const reportOf = (failure: Failure): string =>
  `VIOLATION in seed ${failure.seed}\nto repeat it: ${commandOf(failure)}\n${failure.report}`;

/** Returns the command that repeats a run. */
function commandOf({ seed, mode, minutes, pace, brokers, only, ...options }: Omit<Failure, "report">): string {
  const workloads = [options.protocol ?? [], SWITCHES.filter((name) => options[name])]
    .flat()
    .map((name) => ` --${name}`)
    .join("");
  const fixed = `${pace === undefined ? "" : ` --pace ${pace}`}${brokers === undefined ? "" : ` --brokers ${brokers}`}${workloads}`;
  const names = only === undefined ? "" : ` --only "${only.join(",")}"`;
  return `npm run sim -- --seed ${seed} --mode ${mode} --minutes ${minutes}${fixed}${names}`;
}

/** The number of missed pairs or paths that a summary names. */
const MISSED_MAX = 12;

/** Says what mixed runs have reached. `isComplete` names all that they have missed. */
export function coverageText(tally: Tally, { isComplete }: { readonly isComplete: boolean }): string {
  const { pairs, paths } = coverageOf(tally);
  const lineOf = (what: string, { reached, missed }: Reach): string => {
    const named = isComplete || missed.length <= MISSED_MAX ? missed : [];
    const names = named.length === 0 ? "" : `; never: ${named.join(", ")}`;
    return `${reached.length} of ${reached.length + missed.length} ${what}${names}`;
  };
  return `${lineOf("pairs of features have met", pairs)}\n${lineOf("named paths have run", paths)}`;
}
