import { QuireError } from "../../base/errors.js";
import { systemClock } from "../../base/system-ports.js";
import { formatBytes, formatDuration } from "../../base/text/format.js";
import type { ClusterDescription, Quire } from "../../client/index.js";
import { command } from "../command-line/command.js";
import { ExitCode } from "../command-line/exit-codes.js";
import { interruption } from "../command-line/signals.js";
import { showReport, watchOption } from "../live/show-report.js";
import { connectionOptions, TIMEOUT_MS_MAX, withQuire } from "../options/connection.js";
import { jsonOption } from "../options/shared-options.js";
import { durationOf } from "../options/unit-options.js";
import { paragraph, plural, print, printJson, printMessage, table } from "../output/print.js";
import { showProgressBar } from "../output/progress-bar.js";
import { changesUnderWay } from "../status/changes-under-way.js";
import { isComplete, isUnreported, metadataNote, missingInCluster } from "../status/incomplete-replicas.js";
import { internalPartitionsNote } from "../status/internal-partitions.js";
import { listenerAdvice, servedProtocols } from "../status/listener-status.js";
import { type SecurityWarning, securityWarnings, warningLines } from "../status/security-warnings.js";
import { type UntilCompleteOptions, untilComplete } from "../status/until-complete.js";
import { upgradeAdvice } from "../status/upgrade-advice.js";

const TIMEOUT_DEFAULT = "10s";
const COMPLETE = "Every partition has a leader and all its replicas, and every replica is complete.";
const INCOMPLETE =
  "Stop no other broker and replace no other disk until every replica is complete: quire cluster status --wait";
const UNREPORTED =
  "Brokers of release 0.1.0 do not report whether their replicas are complete. " +
  "Nothing else is missing, so the next broker can be upgraded.";
const WAIT_IS_ENDLESS =
  "--wait cannot end before all brokers of release 0.1.0 are upgraded; see quire cluster status without it";

/** What `--json` prints. */
type Status = ClusterDescription & { readonly warnings: readonly SecurityWarning[] };

export const clusterStatusCommand = command({
  usage: "cluster status",
  summary: "Show the brokers, replicas that are not complete, warnings about security, and the next step of an upgrade",
  options: {
    check: {
      type: "boolean",
      default: false,
      describe: "Print only the problems; exit code 3 if there are any, otherwise 0",
    },
    wait: { type: "boolean", default: false, describe: "Wait until every replica is complete" },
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
    ["$0 cluster status --json", "for programs; exit code 3 if a partition has no leader"],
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
    // The time to connect counts too.
    const limit = { ...(waitMs !== undefined && { timeoutMs: waitMs }), sinceMs: systemClock.monotonicMs() };
    const cluster = await withQuire(connection, async (quire) =>
      args.wait
        ? { ...(await waitUntilComplete(quire, limit)), warnings: await securityWarnings(quire) }
        : await statusOf(quire),
    );
    const isUsable = cluster.leaderlessPartitions === 0 && cluster.controllerNodeId !== 0;
    if (args.check ? !isComplete(cluster) : !isUsable) process.exitCode = ExitCode.unavailable;
    if (args.json) printJson(cluster);
    else if (args.check) printProblems(cluster);
    else print(statusText(cluster));
  },
});

async function statusOf(quire: Quire): Promise<Status> {
  const [cluster, warnings] = await Promise.all([quire.cluster(), securityWarnings(quire)]);
  return { ...cluster, warnings };
}

/** Warnings go to standard error, because scripts take any line on standard output for a failure. */
function printProblems(status: Status): void {
  for (const line of missingInCluster(status)) print(line);
  for (const line of warningLines(status.warnings, process.stderr)) printMessage(line);
}

async function waitUntilComplete(
  quire: Quire,
  limit: Pick<UntilCompleteOptions, "timeoutMs" | "sinceMs">,
): Promise<ClusterDescription> {
  const signal = interruption();
  const progress = showProgressBar("Waiting");
  let missingBytesMax = 0;
  let isWarned = false;
  try {
    return await untilComplete(quire, {
      ...limit,
      signal,
      onIncomplete: (cluster) => {
        // If standard error is a terminal, the progress bar shows this text instead.
        if (!isWarned && process.stderr.isTTY !== true && isUnreported(cluster)) {
          printMessage(WAIT_IS_ENDLESS);
          isWarned = true;
        }
        const missingBytes = cluster.brokers.reduce((sum, broker) => sum + (broker.missingBytes ?? 0), 0);
        missingBytesMax = Math.max(missingBytesMax, missingBytes);
        progress.update(missingBytesMax === 0 ? 0 : 1 - missingBytes / missingBytesMax, () =>
          waitingText(cluster, missingBytes),
        );
      },
    });
  } catch (thrown) {
    throw signal.aborted ? new QuireError("CANCELLED", "interrupted") : thrown;
  } finally {
    progress.stop();
  }
}

function waitingText(cluster: ClusterDescription, missingBytes: number): string {
  if (isUnreported(cluster)) return WAIT_IS_ENDLESS;
  const { brokers, incompleteReplicas = 0 } = cluster;
  const incomplete = brokers.filter((broker) => (broker.incompleteReplicas ?? 0) > 0);
  const remainingMs = Math.max(0, ...incomplete.map((broker) => broker.remainingMs ?? Number.POSITIVE_INFINITY));
  const left = remainingMs > 0 && Number.isFinite(remainingMs) ? `, about ${formatDuration(remainingMs)} left` : "";
  return (
    `${plural(incompleteReplicas, "replica")} ` +
    `incomplete${missingBytes > 0 ? `, ${formatBytes(missingBytes)} missing` : ""}${left}`
  );
}

function statusText(cluster: Status): string {
  const { clusterId, topics, partitions, brokers, controllerNodeId, featureLevel, warnings } = cluster;
  const missing = missingInCluster(cluster);
  const changes = changesUnderWay(cluster);
  const upgrade = upgradeAdvice(cluster);
  const protocols = servedProtocols(brokers);
  const hasMachines = brokers.some(({ machine }) => machine !== undefined);
  return [
    `Cluster ${clusterId}: ${plural(topics, "topic")}, ${plural(partitions, "partition")}, ` +
      `feature level ${featureLevel}`,
    ...[
      ...missing,
      ...metadataNote(cluster),
      missing.length === 0 ? COMPLETE : isUnreported(cluster) ? UNREPORTED : INCOMPLETE,
    ].map(paragraph),
    ...(changes.length === 0 ? [] : ["", ...changes.map(paragraph)]),
    ...(upgrade.length === 0 ? [] : ["", ...upgrade.map(paragraph)]),
    ...listenerAdvice(cluster).flatMap((advice) => ["", paragraph(advice)]),
    ...(warnings.length === 0 ? [] : ["", ...warningLines(warnings, process.stdout).map(paragraph)]),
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
      brokers.map(({ nodeId, address, listeners, peerAddress, machine, rack, alive, state, replicas, leaders }) => [
        nodeId,
        address,
        ...protocols.map((name) => listeners?.[name] ?? "-"),
        peerAddress,
        ...(hasMachines ? [machine ?? "-"] : []),
        rack || "-",
        `${alive ? "up" : "down"}${state === "active" ? "" : `, ${state}`}`,
        replicas,
        leaders,
        nodeId === controllerNodeId ? "controller" : "",
      ]),
    ),
    ...internalPartitionsNote(cluster).flatMap((note) => ["", paragraph(note)]),
  ].join("\n");
}
