import type { Mode, PlanOptions } from "../../test/simulation/run/plan.js";
import type { Tally } from "../../test/simulation/run/tally.js";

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
  const jobs = `${figure(jobCalls)} calls for jobs (${figure(repeatedCalls)} repeated, ${figure(lostLeases)} lost leases, ${figure(deadLetters)} dead letters, ${figure(carried)} entries carried forward), `;
  const transactions = `${figure(tally.transactions)} transactions (${figure(tally.committedRecords)} records committed, ${figure(tally.abortedRecords)} aborted), `;
  const moves = `${figure(tally.movedReplicas)} replicas moved away, ${figure(tally.removedBrokers)} brokers removed, `;
  const compaction = `${figure(tally.keyedRecords)} records with keys (${figure(tally.compactedRecords)} removed by compaction, ${figure(tally.views)} views compared), `;
  const protocols = (["amqp", "mqtt", "rocketmq", "jobs", "tiers"] as const).map((protocol) => {
    const counts = Object.entries(tally[protocol]).map(([what, count]) => `${figure(count)} ${what}`);
    return counts.length === 0 ? "" : `${protocol.toUpperCase()} (${counts.join(", ")}), `;
  });
  return (
    `${figure(seeds)} seeds, ${hours.toFixed(2)} simulated hours${pace}, ${figure(tally.events)} events, ${figure(tally.elections)} elections, ` +
    `${figure(injected)} faults (${byKind}), ${figure(tally.acknowledged)} acknowledgements checked, ${figure(tally.merged)} merged entries, ${figure(tally.read)} records read, ${figure(tally.handled)} handled in groups with ${figure(tally.commits)} commits, ${jobCalls === 0 ? "" : jobs}${tally.transactions === 0 ? "" : transactions}${tally.keyedRecords === 0 ? "" : compaction}${protocols.join("")}${tally.movedReplicas === 0 ? "" : moves}${figure(tally.halted)} halted in doubt, ${figure(violations)} violations`
  );
}

export interface Failure extends PlanOptions {
  readonly seed: number;
  readonly report: string;
}

/** The options of `npm run sim` that select the clients. They exclude each other. */
export const CLIENTS = ["queues", "transactions", "compaction", "amqp", "mqtt", "rocketmq", "jobs"] as const;
export const WORKLOADS = [...CLIENTS, "operations", "tiers"] as const;

export function reportOf({ seed, mode, minutes, pace, brokers, report, ...options }: Failure): string {
  const workloads = WORKLOADS.map((name) => (options[name] === true ? ` --${name}` : "")).join("");
  const fixed = `${pace === undefined ? "" : ` --pace ${pace}`}${brokers === undefined ? "" : ` --brokers ${brokers}`}${workloads}`;
  return `VIOLATION in seed ${seed}\nto repeat it: npm run sim -- --seed ${seed} --mode ${mode} --minutes ${minutes}${fixed}\n${report}`;
}
