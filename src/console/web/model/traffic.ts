/** Decides the texts, the order and the lines of the picture of a topic's writers and readers. */
import type { TopicParty, TopicTraffic } from "../../../client/index.ts";
import { formatCount, formatDuration, lagBound, plural } from "./format.ts";

export type Side = "writers" | "readers";

/** A group whose oldest record has waited this long is marked. */
const LATE_MS = 60_000;
const WIDTH = { min: 1.5, max: 9 };

const PROTOCOLS: ReadonlyMap<string, string> = new Map([
  ["grpc", "gRPC"],
  ["kafka", "Kafka"],
  ["amqp", "AMQP"],
  ["mqtt", "MQTT"],
  ["rocketmq", "RocketMQ"],
  ["remoting", "RocketMQ Remoting"],
]);

export const protocolText = ({ protocol }: TopicParty): string => PROTOCOLS.get(protocol) ?? protocol;

export function partyTitle({ kind, name, host, count }: TopicParty, side: Side): string {
  if (kind === "others") return plural(count, side === "writers" ? "more writer" : "more reader");
  return name || (host === "" ? "Unnamed client" : `Client at ${host}`);
}

/** Says what a party is, such as `consumer group · 3 members`. */
export function partyDetail(party: TopicParty, side: Side): string {
  const { kind, protocol, members, user, vhost, topic, via } = party;
  const place = vhost !== "" && vhost !== "/" && `vhost ${vhost}`;
  const counted = (thing: string): string | false => members !== undefined && plural(members, thing);
  const parts: Readonly<Record<string, readonly (string | false)[]>> = {
    client: [
      via === "" ? clientRole(party, side) : `${side === "writers" ? "through exchange" : "reads stream"} ${via}`,
      place,
      user !== "" && `user ${user}`,
    ],
    group: ["consumer group", counted("member")],
    queue:
      protocol === "amqp"
        ? ["queue", place, counted("consumer")]
        : protocol === "kafka"
          ? ["share group", counted("member")]
          : ["queue group", counted("worker")],
    sharedSubscription: ["shared subscription", counted("member")],
    schedule: ["schedule"],
    deadLetters: [protocol === "amqp" ? "dead letters of this queue" : `dead letters from ${topic}`, place],
  };
  return (parts[kind] ?? []).filter(Boolean).join(" · ");
}

function clientRole({ protocol, members }: TopicParty, side: Side): string {
  if (side === "writers") return protocol === "mqtt" || protocol === "amqp" ? "publisher" : "producer";
  if (protocol === "mqtt") return members === 0 ? "offline session" : "subscriber";
  // Kafka's brokers learn which topics a group reads from its commits.
  return protocol === "kafka" ? "consumer without commits" : "reader without a group";
}

/** Returns a reader's lag or backlog in words, and whether it needs attention. */
export function lagText(party: TopicParty): { readonly text: string; readonly isWarning: boolean } {
  const { kind, lagRecords, lagMs = 0, members, isPaused, isFiltered, protocol } = party;
  const isBacklog = kind === "queue" || protocol === "mqtt";
  const paused = isPaused ? "paused, " : "";
  if (lagRecords === undefined) return { text: `${paused}${isBacklog ? "backlog" : "lag"} unknown`, isWarning: false };
  if (lagRecords === 0) return { text: `${paused}${isBacklog ? "none waiting" : "up to date"}`, isWarning: false };
  const amount = `${lagBound(lagRecords, isFiltered)}${formatCount(lagRecords)} ${isBacklog ? "waiting" : "behind"}`;
  // A backlog without consumers is an ordinary use of an AMQP queue.
  const isParked = kind === "queue" && protocol === "amqp" && members === 0;
  return {
    text: `${paused}${amount}${lagMs >= 1_000 ? `, ${formatDuration(lagMs)}` : ""}`,
    isWarning: !isParked && (lagMs >= LATE_MS || (members === 0 && kind !== "client")),
  };
}

/** Sorts by name, so that no link moves under the pointer when rates change. The sums come last. */
export const inOrder = (parties: readonly TopicParty[]): TopicParty[] =>
  [...parties].sort(
    (a, b) =>
      Number(a.kind === "others") - Number(b.kind === "others") ||
      a.name.localeCompare(b.name, "en", { numeric: true }) ||
      `${a.protocol} ${a.host} ${a.via}`.localeCompare(`${b.protocol} ${b.host} ${b.via}`, "en"),
  );

/** Returns the function that gives a line its width. The root keeps small rates apart beside a large one. */
export function lineWidths({ writers, readers }: TopicTraffic): (party: TopicParty) => number {
  const most = Math.max(1, ...[...writers, ...readers].map(({ recordsPerSecond = 0 }) => recordsPerSecond));
  return ({ recordsPerSecond = 0 }) => WIDTH.min + (WIDTH.max - WIDTH.min) * Math.sqrt(recordsPerSecond / most);
}
