import { byMachine, type Machine, machineState } from "../../base/cluster/by-machine.ts";
import { QuireError } from "../../base/errors.ts";
import type { BrokerDescription, ClusterStatus, Quire } from "../../client/index.ts";
import { command } from "../command-line/command.ts";
import { ExitCode } from "../command-line/exit-codes.ts";
import { interruption } from "../command-line/signals.ts";
import { showReport, watchOption } from "../live/show-report.ts";
import { type ConnectionArgs, connectionOptions, TIMEOUT_MS_MAX, withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { durationOf } from "../options/unit-options.ts";
import { paragraph, plural, print, printJson, printMessage, table } from "../output/print.ts";
import { changesUnderWay } from "../status/changes-under-way.ts";
import {
  criticalLines,
  criticalProblems,
  furtherCriticalLines,
  isHealthy,
  isServing,
} from "../status/critical-problems.ts";
import { isComplete, metadataNote, missingInCluster } from "../status/incomplete-replicas.ts";
import { internalPartitionsNote } from "../status/internal-partitions.ts";
import { listenerAdvice, servedProtocols } from "../status/listener-status.ts";
import { type SecurityWarning, securityWarnings, warningLines } from "../status/security-warnings.ts";
import { upgradeAdvice } from "../status/upgrade-advice.ts";
import { type ClusterWait, waitForCluster } from "../status/wait-for-cluster.ts";

const TIMEOUT_DEFAULT = "10s";
const COMPLETE = "Every partition has a leader and all its replicas, and every replica is complete.";
const NOT_HEALTHY = "The replicas are complete, but the cluster is not healthy.";
const INCOMPLETE =
  "Stop no other broker and replace no other disk until every replica is complete: quire cluster status --wait";

/** What `--json` prints. */
interface Status extends ClusterStatus {
  /** Whether the cluster serves all partitions, and has no critical problem. */
  readonly healthy: boolean;
  /** Only the critical problems. */
  readonly problems: ClusterStatus["problems"];
  readonly warnings: readonly SecurityWarning[];
}

export const clusterStatusCommand = command({
  usage: "cluster status",
  summary: "Ask all brokers, and show problems, replicas that are not complete, and the next step of an upgrade",
  options: {
    check: {
      type: "boolean",
      default: false,
      describe: "Print only the problems; exit code 3 if there are any, otherwise 0",
    },
    wait: {
      type: "boolean",
      default: false,
      describe: "Wait until every replica is complete, and all brokers, links and disks work",
    },
    ...watchOption,
    ...jsonOption,
    ...connectionOptions,
    timeout: {
      type: "string",
      requiresArg: true,
      describe: `Give up after this time. Default: ${TIMEOUT_DEFAULT}; with --wait, never`,
    },
  },
  examples: [
    ["$0 cluster status --wait", "before you stop the next broker or replace the next disk"],
    ["$0 cluster status --check || alert", "in a script that monitors the cluster"],
    ["$0 cluster status --json", "for programs; exit code 3 if a partition accepts no records"],
  ],
  async run(args) {
    const waitMs = args.timeout === undefined ? undefined : durationOf("timeout", args.timeout);
    const isLongWait = args.wait && waitMs !== undefined && waitMs > TIMEOUT_MS_MAX;
    const connection = { ...args, timeout: isLongWait ? `${TIMEOUT_MS_MAX}ms` : (args.timeout ?? TIMEOUT_DEFAULT) };
    if (args.watch) {
      if (args.check || args.wait)
        throw new QuireError("INVALID_FIELD", "--watch excludes --check and --wait, which end by themselves");
      const report = {
        title: "quire cluster status",
        get: statusOf,
        json: (status: Status) => status,
        text: statusText,
      };
      return showReport({ ...connection, watch: true, json: args.json }, report);
    }
    const status = args.wait ? await statusAfterWait(connection, waitMs) : await withQuire(connection, statusOf);
    const isWell = args.check ? status.healthy && isComplete(status) : isServing(status);
    if (!isWell) process.exitCode = ExitCode.unavailable;
    if (args.json) printJson(status);
    else if (args.check) printProblems(status);
    else print(statusText(status));
  },
});

const statusOf = async (quire: Quire): Promise<Status> => shown(await quire.status());

async function statusAfterWait(args: ConnectionArgs, timeoutMs: number | undefined): Promise<Status> {
  const signal = interruption();
  const withClient: ClusterWait["withClient"] = (wait, connectMs) =>
    withQuire(connectMs === undefined ? args : { ...args, timeout: `${connectMs}ms` }, wait, signal);
  return shown(await waitForCluster({ withClient, timeoutMs, signal }));
}

function shown(status: ClusterStatus): Status {
  const { shortenedProblemKinds: _, ...rest } = status;
  return {
    ...rest,
    healthy: isHealthy(status),
    problems: criticalProblems(status),
    warnings: securityWarnings(status),
  };
}

/** Warnings go to standard error, because scripts take any line on standard output for a failure. */
function printProblems(status: Status): void {
  for (const line of [...missingInCluster(status), ...furtherCriticalLines(status)]) print(line);
  for (const line of warningsFor(status, process.stderr)) printMessage(line);
}

/** Leaves out the warnings that are listed as critical problems, such as an expired certificate. */
function warningsFor({ warnings, problems }: Status, stream: NodeJS.WriteStream): string[] {
  const isRepeated = ({ kind }: SecurityWarning): boolean => problems.some((problem) => problem.kind === kind);
  return warningLines(
    warnings.filter((warning) => !isRepeated(warning)),
    stream,
  );
}

/** Says what is missing and what that means for the next restart. */
function verdictLines(status: Status): string[] {
  const missing = missingInCluster(status);
  const critical = criticalLines(status);
  if (missing.length === 0) return critical.length === 0 ? [COMPLETE] : [NOT_HEALTHY, ...critical];
  return [...missing, ...metadataNote(status), ...critical, INCOMPLETE];
}

function statusText(cluster: Status): string {
  const { clusterId, topics, partitions, brokers, controllerNodeId, featureLevel } = cluster;
  const warnings = warningsFor(cluster, process.stdout);
  const changes = changesUnderWay(cluster);
  const upgrade = upgradeAdvice(cluster);
  const protocols = servedProtocols(brokers);
  const hasMachines = brokers.some(({ machine }) => machine !== undefined);
  const machines = byMachine(brokers);
  return [
    `Cluster ${clusterId}: ${plural(topics, "topic")}, ${plural(partitions, "partition")}, ` +
      `feature level ${featureLevel}`,
    ...verdictLines(cluster).map(paragraph),
    ...(changes.length === 0 ? [] : ["", ...changes.map(paragraph)]),
    ...(upgrade.length === 0 ? [] : ["", ...upgrade.map(paragraph)]),
    ...listenerAdvice(brokers).flatMap((advice) => ["", paragraph(advice)]),
    ...(warnings.length === 0 ? [] : ["", ...warnings.map(paragraph)]),
    "",
    table(
      [
        "BROKER",
        "CLIENTS",
        ...protocols.map((name) => name.toUpperCase()),
        "BROKERS",
        ...(hasMachines ? ["MACHINE"] : []),
        "RACK",
        "STATE",
        "REPLICAS",
        "LEADS",
        "",
      ],
      machines
        .flatMap((machine) => machine.brokers)
        .map((broker) => [
          broker.nodeId,
          broker.address,
          ...protocols.map((name) => broker.listeners?.[name] ?? "-"),
          broker.peerAddress,
          ...(hasMachines ? [broker.machine ?? "-"] : []),
          broker.rack || "-",
          stateText(broker, cluster),
          broker.replicas,
          broker.leaders,
          broker.nodeId === controllerNodeId ? "controller" : "",
        ]),
    ),
    ...(machines.length < brokers.length ? ["", machineTable(machines)] : []),
    ...internalPartitionsNote(cluster).flatMap((note) => ["", paragraph(note)]),
  ].join("\n");
}

const machineTable = (machines: readonly Machine<BrokerDescription>[]): string =>
  table(
    ["MACHINE", "STATE", "REPLICAS", "LEADS"],
    machines.map(({ name, brokers }) => [
      name,
      machineState(brokers),
      brokers.reduce((sum, { replicas }) => sum + replicas, 0),
      brokers.reduce((sum, { leaders }) => sum + leaders, 0),
    ]),
  );

function stateText({ nodeId, alive, state, diskHealth = "healthy" }: BrokerDescription, status: Status): string {
  return [
    alive ? "up" : "down",
    ...(state === "active" ? [] : [state]),
    ...(diskHealth === "healthy" ? [] : [`disk ${diskHealth}`]),
    ...(status.brokenLinks.some(({ nodeIds }) => nodeIds.includes(nodeId)) ? ["link broken"] : []),
  ].join(", ");
}
