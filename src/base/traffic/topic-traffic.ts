/** The writers and readers of a topic, as `GetTopicTraffic` describes them. */

/** The number of writers, and of readers, that an answer names. */
export const PARTY_COUNT = { value: 6, min: 1, max: 50 } as const;

/**
 * - `client`: the connections with one protocol, user and name, or an MQTT session. As a reader, it has no group.
 * - `group`, `queue`: a consumer group of any protocol, and a queue group.
 * - `sharedSubscription`: the MQTT clients that share a filter.
 * - `schedule`, `deadLetters`: the brokers write these records.
 * - `others`: the sum of the unnamed parties of one protocol.
 *
 * A newer broker may send another kind.
 */
export type PartyKind = "client" | "group" | "queue" | "sharedSubscription" | "schedule" | "deadLetters" | "others";

/** Identifies a writer or a reader. Texts that do not apply are empty. Clients choose them, so they are untrusted. */
export interface PartyName {
  readonly kind: PartyKind;
  /** `grpc`, or the name of another listener. Empty if the party has no protocol, or if it is unknown. */
  readonly protocol: string;
  /** The client id, or the name of the group, AMQP queue, schedule or shared subscription. */
  readonly name: string;
  /** The user of a client. */
  readonly user: string;
  /** The address of a client that has no name, without the port. */
  readonly host: string;
  /** The topic and the name of the queue group that reads, or that sends its dead letters. */
  readonly topic: string;
  readonly group: string;
  /** The exchange through which a client publishes, or the stream that it reads. */
  readonly via: string;
  /** The virtual host of `via`, or of an AMQP queue. */
  readonly vhost: string;
}

/** A writer or a reader of a topic. Figures are undefined if they are unknown, or do not apply. */
export interface TopicParty extends PartyName {
  /** Records that it writes, is sent, or has processed as a group, over the last ten seconds. */
  readonly recordsPerSecond: number | undefined;
  /** Records that a reader has not been sent, that a group has not processed, or that wait in a queue. */
  readonly lagRecords: number | undefined;
  /** The age of the oldest of these records. Only groups and queues have it. */
  readonly lagMs: number | undefined;
  /** The members of a group, or the workers of a queue. An offline MQTT session has 0. */
  readonly members: number | undefined;
  /** 1, except for `others`. Beyond 100 parties on a broker, a client counts once for each of its brokers. */
  readonly count: number;
  /** Whether a queue hands out no jobs. */
  readonly isPaused: boolean;
  /** Whether a group has a filter, so that its figures also count the records that do not match. */
  readonly isFiltered: boolean;
}

/** Who writes and who reads a topic. */
export interface TopicTraffic {
  /** The busiest, followed by the sums of the others. */
  readonly writers: readonly TopicParty[];
  /** The busiest and those that are furthest behind, followed by the sums of the others. */
  readonly readers: readonly TopicParty[];
  /** True if the caller may not describe the cluster. Clients and shared subscriptions are missing then. */
  readonly hidesClients: boolean;
  /** Node ids of the brokers that did not answer. Their clients are missing. */
  readonly unreportedBrokers: readonly number[];
}

export const partyName = (given: Partial<PartyName> & Pick<PartyName, "kind">): PartyName => ({
  kind: given.kind,
  protocol: given.protocol ?? "",
  name: given.name ?? "",
  user: given.user ?? "",
  host: given.host ?? "",
  topic: given.topic ?? "",
  group: given.group ?? "",
  via: given.via ?? "",
  vhost: given.vhost ?? "",
});

/** Equal for the parts of one party. Replicas of a service have one name on many hosts, so a name replaces the host. */
export const partyKey = ({ kind, protocol, user, name, host, topic, group, via, vhost }: PartyName): string =>
  [kind, protocol, user, name, name === "" ? host : "", topic, group, via, vhost].join("\0");
