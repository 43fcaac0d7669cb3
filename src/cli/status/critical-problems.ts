/** What the critical problems of a cluster mean for the words, the exit code and the wait of `quire cluster status`. */

import { describeDisk } from "../../base/cluster/disk-health.ts";
import { capitalized } from "../../base/text/capitalized.ts";
import { printable } from "../../base/text/printable.ts";
import type { BrokerDescription, ClusterStatus, Problem } from "../../client/index.ts";
import { isComplete } from "./incomplete-replicas.ts";

export const criticalProblems = ({ problems }: Pick<ClusterStatus, "problems">): Problem[] =>
  problems.filter(({ severity }) => severity === "critical");

/**
 * Whether a problem concerns a broker, its disk or its links, so that stopping another broker could stop partitions.
 * `--wait` waits for the end of these problems. It does not wait for the others, such as an expired certificate,
 * because only a person ends them, and a restart makes them no worse.
 */
const endangersRestart = ({ kind }: Problem): boolean => /^(BROKER|LINK|DISK|CONTROLLER|PARTITIONS)_/.test(kind);

/**
 * Whether all partitions accept records. Only this decides the exit code without `--check`, so that a script can
 * read the status while a broker is down.
 */
export const isServing = ({ leaderlessPartitions, controllerNodeId, brokers }: ClusterStatus): boolean =>
  leaderlessPartitions === 0 &&
  controllerNodeId !== 0 &&
  brokers.every(({ alive, leaders, diskHealth = "healthy" }) => !alive || leaders === 0 || diskHealth === "healthy");

/** Whether the cluster serves all partitions and is known to have no critical problem. Replicas may be catching up. */
export const isHealthy = (status: ClusterStatus): boolean =>
  status.leaderlessPartitions === 0 && status.controllerNodeId !== 0 && criticalLines(status).length === 0;

/** Whether the next broker may be stopped. */
export const allowsRestart = (status: ClusterStatus): boolean =>
  isComplete(status) && restartObstacles(status).length === 0;

/** Returns the reasons against a restart, other than incomplete replicas and missing leaders. */
export const restartObstacles = (status: ClusterStatus): string[] =>
  linesOf(status, criticalProblems(status).filter(endangersRestart));

/** Returns a line for each reason why `isHealthy` is false, other than missing leaders. */
export const criticalLines = (status: ClusterStatus): string[] => linesOf(status, criticalProblems(status));

/**
 * Like `criticalLines`, without the brokers that are down and have replicas. `--check` prints exactly one line for such
 * a broker, which scripts read.
 */
export function furtherCriticalLines(status: ClusterStatus): string[] {
  const isNamed = (nodeId: number | undefined): boolean =>
    status.brokers.some((broker) => broker.nodeId === nodeId && !broker.alive && broker.conditions.includes("down"));
  return linesOf(
    { ...status, brokers: status.brokers.filter(({ nodeId }) => !isNamed(nodeId)) },
    criticalProblems(status).filter(({ kind, nodeId }) => kind !== "BROKER_DOWN" || !isNamed(nodeId)),
  );
}

function linesOf({ brokers, problemsUnknown }: ClusterStatus, problems: readonly Problem[]): string[] {
  return [
    ...brokers.flatMap((broker) => unreportedFault(broker, problems) ?? []).map((fault) => `Critical: ${fault}.`),
    ...problems.map(({ summary, remedy }) => printable(`Critical: ${summary}. ${remedy}.`)),
    ...(problemsUnknown === undefined ? [] : [`Unknown whether there are critical problems: ${problemsUnknown}`]),
  ];
}

/** The problems can be a second older than the description of a broker, and lack a broker that is cut off. */
function unreportedFault(
  { nodeId, alive, diskHealth = "healthy" }: BrokerDescription,
  problems: readonly Problem[],
): string | undefined {
  const isReported = (kind: string): boolean =>
    problems.some((problem) => problem.kind === kind && problem.nodeId === nodeId);
  if (!alive) return isReported("BROKER_DOWN") ? undefined : `Broker ${nodeId} is down or unreachable`;
  if (diskHealth === "healthy" || isReported(`DISK_${diskHealth.toUpperCase()}`)) return undefined;
  return capitalized(describeDisk(nodeId, diskHealth));
}
