import { plural } from "../../../base/text/format.ts";
import { countHosts, countMachines } from "../../../core/cluster/failure-domains.ts";
import type { Findings } from "./findings.ts";
import type { Problem } from "./problem.ts";
import { listedTopic, topicArguments, topicTitle } from "./topic-names.ts";

const FOR_PODS =
  "Give each pod its own Kubernetes node. With enough nodes for the replicas, " +
  "you can instead set nodeIsMachine=true in the Helm chart, and run `quire cluster rebalance`";

/** Finds partitions that lose several replicas if one machine fails. */
export function* sharedMachines(findings: Findings): Iterable<Problem> {
  const { now, seen } = findings;
  const internal = [now.coordinators ?? [], now.kafkaCoordinators ?? [], now.mqttCoordinators ?? []].flat();
  const affected = [...now.topics.values(), ...internal].filter(({ crowded }) => crowded > 0);
  const staying = now.brokers.map(({ info }) => info).filter(({ state }) => state !== "leaving");
  const machines = countMachines(staying);
  // The topics that a rebalance can mend come first.
  const mendable = affected.find(({ topic }) => topic.replicas <= machines);
  const topic = (mendable ?? affected[0])?.topic;
  if (topic === undefined) return;
  const partitions = affected.reduce((sum, { crowded }) => sum + crowded, 0);
  const names =
    affected.length === 1
      ? topicTitle(topic.name, findings)
      : `${listedTopic(topic.name, findings)} and ${plural(affected.length - 1, "other topic")}`;
  const isOfUser = now.topics.has(topic.name);
  const fewer = isOfUser
    ? `, or run \`quire topic update ${topicArguments(topic.name, findings)} --replicas ${machines}\``
    : "";
  const forMachines = (otherwise: string): string =>
    mendable ? "Run `quire cluster rebalance`" : `Add machines until there are ${topic.replicas}${otherwise}`;
  const podsShareNodes = countHosts(staying) < machines;
  const texts = (topics: string, otherwise: string) => ({
    summary:
      `${plural(partitions, "partition")} of ${topics} ${partitions === 1 ? "has" : "have"} ` +
      "several replicas on one machine, which fail together",
    remedy: podsShareNodes ? FOR_PODS : forMachines(otherwise),
  });
  const several = { topics: [topic.name], withoutNames: texts(plural(affected.length, "topic"), "") };
  yield {
    kind: "REPLICAS_SHARE_MACHINE",
    ...texts(names, fewer),
    sinceMs: seen.since("replicas share a machine"),
    ...(isOfUser && (affected.length === 1 ? { topic: topic.name } : { several })),
  };
}
