/** Asks the running brokers, as a client, what they report about their cluster. */

import { splitAddresses } from "../../base/broker-address.ts";
import { toQuireError } from "../../base/errors.ts";
import { plural } from "../../base/text/format.ts";
import { printable } from "../../base/text/printable.ts";
import type { ClusterDescription, ClusterStatus, Problem, Quire } from "../../client/index.ts";
import type { Config } from "../../server/config/settings.ts";
import { IF_DOUBT_HALTS } from "../../tools/doctor/check-quorums.ts";
import type { ClusterReport } from "../../tools/doctor/examine.ts";
import { type Finding, ok, problem, warning } from "../../tools/doctor/finding.ts";
import { isProfileFor } from "../access/choose-cluster.ts";
import { readProfile } from "../access/profile.ts";
import { type ConnectionArgs, connectionOf, withConnection } from "../options/connection.ts";
import { criticalLines, criticalProblems, isHealthy } from "../status/critical-problems.ts";
import { isComplete, missingInCluster } from "../status/incomplete-replicas.ts";
import { leaderlessSets, withMajority } from "./leaderless-sets.ts";

const addressOf = ({ advertise, listen }: Config): string => advertise || listen;

/**
 * @param first the first broker of the machine. A profile that names it also serves for the further brokers, whose
 *   addresses follow from its own
 * @param others the addresses of other brokers, to which the client connects instead of this one
 */
export async function askCluster(
  config: Config,
  args: ConnectionArgs,
  first: Config,
  others?: readonly string[],
): Promise<ClusterReport> {
  const { tls } = config;
  const usesTls = tls.certFile !== "" && tls.mode === "require";
  const asked = args.brokers ?? addressOf(config);
  try {
    const brokers = others ?? splitAddresses(asked);
    const named =
      args.brokers === undefined && isProfileFor(await readProfile(args.profile), [addressOf(first)])
        ? addressOf(first)
        : asked;
    const { cluster, profile } = await connectionOf({
      ...args,
      brokers: named,
      ...(usesTls && { "ca-file": args["ca-file"] ?? tls.caFile }),
    });
    return await withConnection({ cluster: { ...cluster, brokers }, profile }, args.timeout, (quire) =>
      clusterReport(quire, config),
    );
  } catch (thrown) {
    const { status, reason, message } = toQuireError(thrown);
    const summary = `the broker does not report on its cluster: ${message.split(/; |\n/)[0]}`;
    // The command refused its own options or profile, which says nothing about the broker.
    if (reason === "INVALID_SETTING") {
      const advice = {
        meaning: "The state of the cluster was not checked.",
        remedy: "Correct the profile or the options of this command.",
      };
      return { findings: [warning("cluster", `the broker was not asked: ${message}`, advice)], leaderless: [] };
    }
    if (status === "UNAUTHENTICATED" || status === "PERMISSION_DENIED") {
      const advice = {
        meaning: "The state of the cluster was not checked.",
        remedy: "Add --profile with the profile of an administrator, or set QUIRE_TOKEN.",
      };
      return { findings: [warning("cluster", summary, advice)], leaderless: [] };
    }
    const remedy = "Mend the other problems first. If there are none, read the broker's log.";
    // A broker serves no client before the metadata has had a leader, so it cannot report a doubt in that log.
    const lacksMetadata = message.includes("has not read the cluster metadata");
    const advice = {
      meaning: "Clients cannot use this broker.",
      remedy: lacksMetadata ? `${remedy} ${IF_DOUBT_HALTS}` : remedy,
    };
    return {
      findings: [problem("cluster", summary, advice)],
      leaderless: lacksMetadata ? [withMajority(config.peers.length)] : [],
    };
  }
}

export async function clusterReport(quire: Quire, config: Pick<Config, "peers">): Promise<ClusterReport> {
  const status = await quire.status();
  const { brokers, leaderlessPartitions, problems, problemsUnknown } = status;
  const findings = [replicasFinding(status), ...problems.map(findingOf)];
  if (problemsUnknown !== undefined)
    findings.push(
      warning("cluster", `the brokers do not report their problems: ${problemsUnknown}`, {
        meaning: "The cluster may have problems that are not shown here.",
        remedy: "Run this command again. If the brokers are overloaded, give it a longer --timeout.",
      }),
    );
  const topics = leaderlessPartitions > 0 ? await quire.topics().catch(() => []) : [];
  return { findings, brokers, leaderless: leaderlessSets(status, topics, config.peers.length) };
}

function replicasFinding(status: ClusterStatus): Finding {
  const { brokers, brokenLinks, controllerNodeId, leaderlessPartitions, partitions } = status;
  const command = "quire cluster status --wait";
  if (isComplete(status)) {
    const summary = `${plural(brokers.length, "broker")}, ${plural(partitions, "partition")}, every replica is complete`;
    if (isHealthy(status)) return ok("cluster", summary);
    return warning("cluster", `${summary}, but the cluster is not healthy`, {
      meaning: criticalProblems(status).length > 0 ? "It has a critical problem." : criticalLines(status).join(" "),
      remedy: "Solve that problem before you stop a broker.",
    });
  }
  const isHalted = controllerNodeId === 0 || leaderlessPartitions > 0;
  const meaning = isHalted
    ? "Without a leader, a partition cannot be written or read."
    : "The cluster tolerates fewer failures than it should.";
  // A doubt can end only when the replicas reach each other, so a recovery is not the next step.
  const remedy =
    brokenLinks.length > 0 ? `Repair the links first. ${remedyFor(brokers, false)}` : remedyFor(brokers, isHalted);
  return (isHalted ? problem : warning)("cluster", missingInCluster(status).join("\n"), { meaning, remedy, command });
}

export function remedyFor(
  brokers: readonly Pick<ClusterDescription["brokers"][number], "alive" | "conditions">[],
  isHalted: boolean,
): string {
  const first = brokers.every(({ alive }) => alive)
    ? "Stop no broker until every replica is complete."
    : "Start all brokers, and stop none until every replica is complete.";
  return isHalted && brokers.some(({ conditions }) => conditions.includes("doubt"))
    ? `${first} ${IF_DOUBT_HALTS}`
    : first;
}

const findingOf = ({ kind, severity, summary, remedy }: Problem): Finding =>
  (severity === "critical" ? problem : warning)("cluster", printable(summary), {
    meaning: `The cluster reports this as ${kind}.`,
    remedy: `${printable(remedy)}.`,
  });
