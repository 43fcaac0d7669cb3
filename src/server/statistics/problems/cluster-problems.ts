import { plural } from "../../../base/text/format.ts";
import { isLost } from "../../../core/cluster/lost-broker.ts";
import type { Loss } from "../placements.ts";
import type { BrokerState, Snapshot } from "../snapshot.ts";
import { type Findings, hasJustStarted } from "./findings.ts";
import type { Problem } from "./problem.ts";
import { topicArguments, topicsTitle } from "./topic-names.ts";

/** Elections take up to a few seconds, for example after a topic was created or a broker has died. */
const ELECTION_MS = 5_000;
/** A broker that starts needs this time to connect to the others. */
const CONNECT_MS = 3_000;
const TOPICS_NAMED = 3;

/** The name of this condition in `Sightings`. */
export const isDown = (nodeId: number): string => `broker ${nodeId} is down`;

const KAFKA_GROUPS_STOP = "some of Kafka's groups cannot rebalance or commit";
const MQTT_STOPS = "some MQTT clients cannot connect or continue their sessions";

/** Finds brokers that no reporting broker reaches. What a dead broker causes belongs to its own problem. */
export function* brokersDown({ now, seen }: Findings): Iterable<Problem> {
  const self = now.brokers.find(({ info }) => info.nodeId === now.self);
  if (self?.report !== undefined && hasJustStarted(self.report, now, CONNECT_MS)) return;
  const down = now.brokers.filter(({ info }) => !now.connectivity.running.has(info.nodeId));
  const isAlone = down.length > 1 && now.connectivity.running.size === 1;
  const isControlled = now.controller !== undefined || seen.ongoingSince("no controller", ELECTION_MS) === undefined;
  for (const { info } of down) {
    const stops = (coordinators: Snapshot["coordinators"]): boolean =>
      (coordinators?.losses.get(info.nodeId)?.stopped ?? 0) > 0 &&
      seen.ongoingSince("a coordinator is stopped", ELECTION_MS) !== undefined;
    const loss = lossOf(now, info.nodeId);
    const effects = [
      effectOf(loss),
      stops(now.coordinators) ? "some transactions cannot end" : "",
      stops(now.kafkaCoordinators) ? KAFKA_GROUPS_STOP : "",
      stops(now.mqttCoordinators) ? MQTT_STOPS : "",
      isControlled ? "" : "the cluster has no controller",
    ];
    const effect = listOf(effects.filter((text) => text !== ""));
    yield {
      kind: "BROKER_DOWN",
      summary: `Broker ${info.nodeId} is down or unreachable${effect === "" ? "" : `: ${effect}`}`,
      remedy: `${isAlone ? aloneText(now.self) : ""}${remedyFor(info, { isControlled, hasPartitions: loss.partitions > 0 })}`,
      sinceMs: seen.since(isDown(info.nodeId)),
      nodeId: info.nodeId,
    };
  }
}

const aloneText = (self: number): string =>
  `Run \`quire cluster status\`, because broker ${self} reaches no other broker and may be the one that is cut off. `;

function remedyFor(
  { nodeId, address, state, incarnation }: BrokerState["info"],
  { isControlled, hasPartitions }: { readonly isControlled: boolean; readonly hasPartitions: boolean },
): string {
  if (state === "leaving")
    return `Wait until its removal is complete; \`quire broker remove ${nodeId}\` shows the progress`;
  if (isLost({ incarnation }))
    return `Start it with an empty data folder, or add a broker and run \`quire broker replace ${nodeId} NEW\``;
  const start =
    `Start the broker at ${address} again; ` +
    "if it runs, check its network, and if it does not start, read the end of its log";
  // Only a controller can replace a broker.
  if (!isControlled)
    return (
      `${start}. If the missing brokers are lost for good, ` +
      `\`quire doctor\` on a remaining one explains the recovery`
    );
  const replace = `add a broker and run \`quire broker replace ${nodeId} NEW\``;
  return `${start}. If it is lost for good, ${replace}${hasPartitions ? "" : `, or \`quire broker remove ${nodeId}\``}`;
}

/** `a`, `a, and b`, `a, b, and c` */
const listOf = (clauses: readonly string[]): string =>
  clauses.length < 2 ? clauses.join("") : `${clauses.slice(0, -1).join(", ")}, and ${clauses.at(-1)}`;

function lossOf({ topics }: Snapshot, nodeId: BrokerState["info"]["nodeId"]): Loss {
  const sum = { partitions: 0, stopped: 0, atLimit: 0 };
  for (const { losses } of topics.values()) {
    const loss = losses.get(nodeId);
    if (loss === undefined) continue;
    sum.partitions += loss.partitions;
    sum.stopped += loss.stopped;
    sum.atLimit += loss.atLimit;
  }
  return sum;
}

function effectOf({ partitions, stopped, atLimit }: Loss): string {
  if (stopped > 0) return `${plural(stopped, "partition")} ${stopped === 1 ? "accepts" : "accept"} no records`;
  if (atLimit > 0) return `${plural(atLimit, "partition")} will accept no records if another broker fails`;
  return partitions > 0
    ? `${plural(partitions, "partition")} ${partitions === 1 ? "has" : "have"} one replica less`
    : "";
}

/** Finds a missing controller that no dead broker explains. */
export function* controllerMissing({ now, seen }: Findings): Iterable<Problem> {
  if (now.controller !== undefined || now.brokers.some(({ isAlive }) => !isAlive)) return;
  const sinceMs = seen.ongoingSince("no controller", ELECTION_MS);
  if (sinceMs === undefined) return;
  yield {
    kind: "CONTROLLER_MISSING",
    summary: "The cluster has no controller, so topics cannot be changed and consumers cannot join their groups",
    remedy:
      "Run `quire cluster status` on several brokers and `quire doctor` on their machines, " +
      "and look for errors in the logs of the brokers",
    sinceMs,
  };
}

/** Finds internal partitions without a leader that no dead broker explains. */
export function* coordinatorsLeaderless({ now, seen }: Findings): Iterable<Problem> {
  const kinds = [
    {
      name: "transaction coordinator",
      count: now.coordinators?.unexplained ?? 0,
      effect: "some transactions cannot end, and their readers wait",
    },
    { name: "Kafka group coordinator", count: now.kafkaCoordinators?.unexplained ?? 0, effect: KAFKA_GROUPS_STOP },
    { name: "MQTT coordinator", count: now.mqttCoordinators?.unexplained ?? 0, effect: MQTT_STOPS },
  ].filter(({ count }) => count > 0);
  const sinceMs = kinds.length > 0 ? seen.ongoingSince("a coordinator has no leader", ELECTION_MS) : undefined;
  if (sinceMs === undefined) return;
  const names = kinds.map(({ name, count }) => plural(count, name)).join(" and ");
  const verb = kinds.length === 1 && kinds[0]?.count === 1 ? "has" : "have";
  yield {
    kind: "PARTITIONS_LEADERLESS",
    summary: `${names} ${verb} no leader, although all brokers are up; ${kinds.map(({ effect }) => effect).join("; ")}`,
    remedy:
      "Run `quire cluster status`; on the brokers that it names, run `quire doctor` and look for errors in the logs",
    sinceMs,
  };
}

/** Finds partitions without a leader that no dead broker explains. */
export function* partitionsLeaderless(findings: Findings): Iterable<Problem | undefined> {
  const { now, seen } = findings;
  const topics: string[] = [];
  let partitions = 0;
  let firstMs = now.measuredMs;
  const leaderless = [...now.topics.values()].filter(({ unexplained }) => unexplained > 0);
  for (const { topic: info, unexplained } of leaderless) {
    yield undefined;
    const { name } = info;
    const sinceMs = seen.ongoingSince(`topic ${name} has no leader`, ELECTION_MS);
    if (sinceMs === undefined) continue;
    topics.push(name);
    partitions += unexplained;
    firstMs = Math.min(firstMs, sinceMs);
  }
  const [topic] = topics;
  if (topic === undefined) return;
  const more = topics.length - TOPICS_NAMED;
  const first = topicsTitle(topics.slice(0, TOPICS_NAMED), findings);
  const names = `${first}${more > 0 ? ` and ${more.toLocaleString("en")} more` : ""}`;
  const withoutNames = {
    summary:
      `${plural(partitions, "partition")} of ${plural(topics.length, "topic")} have no leader and accept no records, ` +
      "although all brokers are up",
    remedy: "On the brokers, run `quire doctor` and look for errors in the logs",
  };
  yield {
    kind: "PARTITIONS_LEADERLESS",
    summary:
      `${plural(partitions, "partition")} of ${names} ` +
      `${partitions === 1 ? "has" : "have"} no leader and ${partitions === 1 ? "accepts" : "accept"} ` +
      "no records, although all brokers are up",
    remedy:
      `Run \`quire topic describe ${topicArguments(topic, findings)}\`; ` +
      `on the brokers that it names, run \`quire doctor\` and look for errors in the logs`,
    sinceMs: firstMs,
    ...(topics.length === 1 ? { topic } : { several: { topics: topics.slice(0, TOPICS_NAMED), withoutNames } }),
  };
}
