import type { Sliced } from "../../../base/scheduler/sliced.js";
import { sortSliced } from "../../../base/scheduler/sort-sliced.js";
import { clientProblems } from "./client-problems.js";
import { brokersDown, controllerMissing, coordinatorsLeaderless, partitionsLeaderless } from "./cluster-problems.js";
import { diskProblems } from "./disk-problems.js";
import type { Findings, FindProblems } from "./findings.js";
import { groupProblems } from "./group-problems.js";
import { growthProblems } from "./growth-problems.js";
import { replicasIncomplete } from "./incomplete-replicas.js";
import { brokenLinks } from "./link-problems.js";
import { lostRecords } from "./lost-records.js";
import { type Problem, severities } from "./problem.js";
import { queueProblems } from "./queue-problems.js";
import { routeProblems } from "./route-problems.js";
import { scheduleProblems } from "./schedule-problems.js";
import { securityProblems } from "./security-problems.js";
import { sharedMachines } from "./shared-machines.js";
import { slowBrokers } from "./slow-brokers.js";
import { storeProblems } from "./store-problems.js";
import { transactionProblems } from "./transaction-problems.js";
import { verificationProblems } from "./verification-problems.js";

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
