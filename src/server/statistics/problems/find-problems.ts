import type { Sliced } from "../../../base/scheduler/sliced.ts";
import { sortSliced } from "../../../base/scheduler/sort-sliced.ts";
import { clientProblems } from "./client-problems.ts";
import { brokersDown, controllerMissing, coordinatorsLeaderless, partitionsLeaderless } from "./cluster-problems.ts";
import { diskProblems } from "./disk-problems.ts";
import type { Findings, FindProblems } from "./findings.ts";
import { groupProblems } from "./group-problems.ts";
import { growthProblems } from "./growth-problems.ts";
import { replicasIncomplete } from "./incomplete-replicas.ts";
import { brokenLinks } from "./link-problems.ts";
import { lostRecords } from "./lost-records.ts";
import { type Problem, severities } from "./problem.ts";
import { queueProblems } from "./queue-problems.ts";
import { routeProblems } from "./route-problems.ts";
import { scheduleProblems } from "./schedule-problems.ts";
import { securityProblems } from "./security-problems.ts";
import { sharedMachines } from "./shared-machines.ts";
import { slowBrokers } from "./slow-brokers.ts";
import { storeProblems } from "./store-problems.ts";
import { transactionProblems } from "./transaction-problems.ts";
import { verificationProblems } from "./verification-problems.ts";

const RANKS = new Map(Object.keys(severities).map((kind, rank) => [kind, rank]));
const FINDERS: readonly FindProblems[] = [
  controllerMissing,
  partitionsLeaderless,
  coordinatorsLeaderless,
  lostRecords,
  sharedMachines,
  storeProblems,
  verificationProblems,
  growthProblems,
  transactionProblems,
  groupProblems,
  routeProblems,
  clientProblems,
  scheduleProblems,
  securityProblems,
];

/**
 * Returns what needs attention, most urgent first, then the oldest first. Each cause is one problem, which names its
 * effects.
 */
export function* findProblems(
  findings: Findings,
  ofProtocols: readonly FindProblems[] = [],
): Sliced<readonly Problem[]> {
  const ofBrokers = [...brokersDown(findings), ...slowBrokers(findings), ...(yield* diskProblems(findings))];
  const cutOff = findings.now.connectivity.brokenLinks.flatMap(({ nodeIds }) => nodeIds);
  const explained = new Set([...ofBrokers.flatMap(({ nodeId }) => nodeId ?? []), ...cutOff]);
  const all = [...ofBrokers, ...brokenLinks(findings)];
  for (const find of [() => replicasIncomplete(findings, explained), ...FINDERS, ...ofProtocols]) {
    yield;
    for (const problem of find(findings)) {
      if (problem !== undefined) all.push(problem);
      yield;
    }
  }
  return yield* sortSliced(
    all.concat(yield* queueProblems(findings)),
    (a, b) => (RANKS.get(a.kind) ?? 0) - (RANKS.get(b.kind) ?? 0) || a.sinceMs - b.sinceMs,
  );
}
