/** The conditions under which a broker may begin to leave the cluster, and under which it may be removed. */

import { QuireError } from "../../../base/errors.ts";
import type { NodeId } from "../../../base/ids.ts";
import { plural } from "../../../base/text/format.ts";
import { COORDINATOR_TOPIC, isInternalTopic } from "../../../base/topics/coordinator-topic.ts";
import { countMachines, countRacks } from "../failure-domains.ts";
import type { BrokerInfo, TopicInfo } from "../view.ts";

type Broker = Pick<BrokerInfo, "nodeId" | "machine" | "rack" | "state">;
type Topic = Pick<TopicInfo, "name" | "replicas">;

/**
 * @throws QuireError NOT_ENOUGH_BROKERS if the brokers that stay cannot hold the metadata or all replicas of a topic
 */
export function checkEnoughStay(nodeId: NodeId, brokers: Iterable<Broker>, topics: Iterable<Topic>): void {
  const staying = [...brokers].filter((broker) => broker.nodeId !== nodeId && broker.state !== "leaving").length;
  if (staying === 0) {
    throw new QuireError(
      "NOT_ENOUGH_BROKERS",
      `broker ${nodeId} cannot leave, because no broker would remain; add a broker first`,
      {
        details: { replicas: 1, brokers: 0 },
      },
    );
  }
  const lack = lackOfBrokers(staying, topics);
  if (lack === undefined) return;
  throw new QuireError("NOT_ENOUGH_BROKERS", `broker ${nodeId} cannot leave: ${lack.why}`, {
    details: { replicas: lack.replicas, brokers: staying },
  });
}

interface Cluster {
  readonly brokers: Iterable<Broker>;
  readonly topics: Iterable<Topic>;
  /** The number of voters of the metadata. */
  readonly voters: number;
}

/**
 * Refuses the removal of the last broker of a machine or rack, if the remaining ones are too few to keep all replicas
 * apart. Leaving brokers count as gone, so several removals get the same answers whether they overlap or follow each
 * other.
 *
 * @throws QuireError NOT_ENOUGH_BROKERS
 */
export function checkDomainsStay(nodeId: NodeId, { brokers, topics, voters }: Cluster): void {
  const before = [...brokers].filter(({ state }) => state !== "leaving");
  const after = before.filter((broker) => broker.nodeId !== nodeId);
  // The metadata gets fewer voters when fewer brokers remain.
  let widest = { name: "the cluster metadata", replicas: Math.min(voters, after.length) };
  for (const { name, replicas } of topics)
    if (replicas > widest.replicas)
      widest = { name: isInternalTopic(name) ? "each coordinator" : `topic ${name}`, replicas };
  for (const [domain, count] of Object.entries({ machine: countMachines, rack: countRacks })) {
    const remaining = count(after);
    if (remaining >= widest.replicas || remaining === count(before)) continue;
    throw new QuireError(
      "NOT_ENOUGH_BROKERS",
      `broker ${nodeId} cannot leave: ${widest.name} has ${widest.replicas} replicas, ` +
        `and only ${plural(remaining, domain)} would remain, so several replicas would fail together; ` +
        `add a ${domain} first, or accept this with --allow-fewer-domains (allowFewerDomains in a program)`,
      { details: { replicas: widest.replicas, brokers: after.length } },
    );
  }
}

/** Describes a topic that has more replicas than brokers stay, with the remedy. */
export function lackOfBrokers(
  staying: number,
  topics: Iterable<Topic>,
): { readonly why: string; readonly replicas: number } | undefined {
  const tooWide = [...topics].filter(({ replicas }) => replicas > staying);
  // The coordinators' topic is named first, because fewer replicas of the other topics would not help.
  const topic = tooWide.find(({ name }) => isInternalTopic(name)) ?? tooWide[0];
  if (topic === undefined) return undefined;
  const remain = `only ${staying} ${staying === 1 ? "broker" : "brokers"} would remain`;
  const others = tooWide.length > 1 ? ` (${tooWide.length} topics have too many)` : "";
  const why = isInternalTopic(topic.name)
    ? `the coordinators of ${topic.name === COORDINATOR_TOPIC ? "transactions" : "Kafka's groups"} ` +
      `have ${topic.replicas} replicas, and ${remain}; add a broker first`
    : `topic ${topic.name} has ${topic.replicas} replicas${others}, and ${remain}; ` +
      `add a broker first, or run: quire topic update ${topic.name} --replicas ${staying}`;
  return { why, replicas: topic.replicas };
}

/** @throws QuireError INVALID_FIELD */
export function checkSuccessor(
  { nodeId, successor }: { readonly nodeId: NodeId; readonly successor: NodeId },
  brokers: ReadonlyMap<NodeId, BrokerInfo>,
): void {
  if (successor === nodeId)
    throw unfitSuccessor(
      nodeId,
      successor,
      "it is the same broker; to give a broker a new disk, restart it with an empty data folder",
    );
  const broker = brokers.get(successor);
  if (broker === undefined)
    throw unfitSuccessor(nodeId, successor, "it does not belong to the cluster; start it with the setting join first");
  if (broker.state === "leaving")
    throw unfitSuccessor(nodeId, successor, "it is leaving the cluster itself; choose another broker");
}

export function unfitSuccessor(nodeId: NodeId, successor: NodeId, why: string): QuireError {
  const description = `broker ${successor} cannot replace broker ${nodeId}: ${why}`;
  return new QuireError("INVALID_FIELD", description, {
    details: { nodeId: successor },
    fields: [{ field: "successor", description }],
  });
}
