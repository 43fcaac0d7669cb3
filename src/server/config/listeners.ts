/** The table of listeners: the protocols that a broker can serve beside gRPC, each on a port of its own. README.md says what follows from a row. */
import { AMQP_LEVEL, KAFKA_LEVEL, MQTT_LEVEL, ROCKETMQ_LEVEL } from "../../base/feature-level.js";

export interface ListenerRow<Name extends string = string> {
  /** The section of the protocol's settings, its flag, its key in the addresses of a broker, and its port in Kubernetes. Lower-case letters and digits. */
  readonly name: Name;
  /** The name of the protocol in texts for people. */
  readonly title: string;
  /** The port that the clients of the protocol expect. */
  readonly usualPort: number;
  /** The feature level that a cluster needs to serve the protocol. */
  readonly featureLevel: number;
  /** Whether clients connect to the leader of each partition. Each broker then needs the listener, at an address of its own. */
  readonly clientsFindLeaders: boolean;
  /** Returns what a client needs to connect to these addresses, in the words of the protocol. */
  readonly connectWith: (addresses: readonly string[]) => string;
  /** Settings of the protocol's section that `quire dev` changes, and their effect for the example in its help. */
  readonly dev?: { readonly settings: Readonly<Record<string, string>>; readonly effect: string };
}

const rows = [
  {
    name: "kafka",
    title: "Kafka",
    usualPort: 9092,
    featureLevel: KAFKA_LEVEL,
    clientsFindLeaders: true,
    connectWith: (addresses) => `bootstrap.servers=${addresses.join(",")}`,
    // Kafka creates missing topics by default, and its tutorials rely on that.
    dev: { settings: { autoCreateTopics: "true" }, effect: "missing topics are created for them" },
  },
  {
    name: "amqp",
    title: "AMQP",
    usualPort: 5672,
    featureLevel: AMQP_LEVEL,
    clientsFindLeaders: false,
    connectWith: (addresses) => addresses.map((address) => `amqp://${address}`).join(" "),
  },
  {
    name: "mqtt",
    title: "MQTT",
    usualPort: 1883,
    featureLevel: MQTT_LEVEL,
    clientsFindLeaders: false,
    connectWith: (addresses) => addresses.map((address) => `mqtt://${address}`).join(" "),
  },
  {
    name: "rocketmq",
    title: "RocketMQ",
    usualPort: 8081,
    featureLevel: ROCKETMQ_LEVEL,
    clientsFindLeaders: false,
    connectWith: (addresses) => `endpoints=${addresses.join(";")}`,
    // RocketMQ's clients have no call that creates a topic.
    dev: { settings: { autoCreateTopics: "true" }, effect: "missing topics are created for them" },
  },
] as const satisfies readonly ListenerRow[];

export type ProtocolName = (typeof rows)[number]["name"];

export const listeners: readonly ListenerRow<ProtocolName>[] = rows;

/** The port for RabbitMQ's management API. It is not a row of the table, because its address is not advertised, and its setting belongs to AMQP. */
export const AMQP_MANAGEMENT = {
  name: "amqp-management",
  title: "management API",
  setting: "amqp.managementListen",
  usualPort: 15_672,
  featureLevel: AMQP_LEVEL,
} as const;

/** Whether a setting is `NAME.listen` or `NAME.advertise` of a row, or the address of the management API. */
export const isListenerAddress = (setting: string): boolean =>
  setting === AMQP_MANAGEMENT.setting || listeners.some(({ name }) => setting === `${name}.listen` || setting === `${name}.advertise`);

export const clientsOf = ({ title }: ListenerRow): string => `${title}'s clients`;

export interface ListenerSection {
  readonly listen: string;
  readonly advertise: string;
}

/** A row with the values of its two settings. */
export type ConfiguredListener = ListenerRow<ProtocolName> & ListenerSection;

export const listenersOn = (config: Readonly<Record<ProtocolName, ListenerSection>>): ConfiguredListener[] =>
  listeners.map((row) => ({ ...row, listen: config[row.name].listen, advertise: config[row.name].advertise })).filter(({ listen }) => listen !== "off");
