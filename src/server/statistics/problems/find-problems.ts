import { brokersDown, controllerMissing, coordinatorsLeaderless, partitionsLeaderless } from "./cluster-problems.js";
import { diskProblems } from "./disk-problems.js";
import type { Findings, FindProblems } from "./findings.js";
import { groupProblems } from "./group-problems.js";
import { replicasIncomplete } from "./incomplete-replicas.js";
import { type Problem, severities } from "./problem.js";
import { queueProblems } from "./queue-problems.js";
import { routeProblems } from "./route-problems.js";
import { scheduleProblems } from "./schedule-problems.js";
import { securityProblems } from "./security-problems.js";
import { sharedMachines } from "./shared-machines.js";
import { slowBrokers } from "./slow-brokers.js";
import { storeProblems } from "./store-problems.js";
import { transactionProblems } from "./transaction-problems.js";

const KINDS = Object.keys(severities);

/**
 * Returns what needs attention, most urgent first, then the oldest first. Each cause is one problem, which names its
 * effects.
 */
export function findProblems(findings: Findings, ofProtocols: readonly FindProblems[] = []): readonly Problem[] {
  const ofBrokers = [...brokersDown(findings), ...slowBrokers(findings), ...diskProblems(findings)];
  const explained = new Set(ofBrokers.flatMap(({ nodeId }) => nodeId ?? []));
  const all = [
    ...controllerMissing(findings),
    ...partitionsLeaderless(findings),
    ...coordinatorsLeaderless(findings),
    ...ofBrokers,
    ...replicasIncomplete(findings, explained),
    ...sharedMachines(findings),
    ...storeProblems(findings),
    ...transactionProblems(findings),
    ...groupProblems(findings),
    ...routeProblems(findings),
    ...scheduleProblems(findings),
    ...queueProblems(findings),
    ...ofProtocols.flatMap((find) => [...find(findings)]),
    ...securityProblems(findings),
  ];
  return all.sort((a, b) => KINDS.indexOf(a.kind) - KINDS.indexOf(b.kind) || a.sinceMs - b.sinceMs);
}
