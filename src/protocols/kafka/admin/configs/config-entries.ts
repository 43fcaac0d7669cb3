/** The configurations of a topic and of a broker, as responses list them. */
import { defaultReplicas } from "../../../../cluster/controller/placement.js";
import type { KafkaEdge } from "../../server/api.js";
import { type ClusterDefaults, ConfigType, defaultState, TOPIC_CONFIGS, type TopicState } from "./topic-configs.js";

/** The numbers of the protocol. */
const Source = { topic: 1, brokerFile: 4, default: 5 } as const;

export interface ConfigEntry {
  readonly name: string;
  readonly value: string | null;
  readonly readOnly: boolean;
  readonly configSource: number;
  readonly configType: number;
  /** The places from which the value could come, in the order of their precedence. */
  readonly synonyms: readonly { readonly name: string; readonly value: string | null; readonly source: number }[];
  readonly documentation: string | null;
}

/** Version 0 of DescribeConfigs has this flag in place of the source. */
export const isDefault = ({ configSource }: ConfigEntry): boolean => configSource === Source.default;

export const defaultsOf = ({ routing, settings }: KafkaEdge): ClusterDefaults => ({
  replicas: defaultReplicas(routing.view),
  settings: settings.topicDefaults,
});

/** A topic stores all its settings, and not which of them were chosen. A value therefore counts as the topic's own if it differs from the default. */
export function topicEntries(topic: TopicState, { settings }: ClusterDefaults): ConfigEntry[] {
  const defaults = defaultState({ replicas: topic.replicas, settings });
  return TOPIC_CONFIGS.map(({ name, brokerName = name, type, doc, show }) => {
    const value = show(topic);
    const isOwn = value !== show(defaults);
    const inherited = { name: brokerName, value: isOwn ? show(defaults) : value, source: Source.default };
    const synonyms = isOwn ? [{ name, value, source: Source.topic }, inherited] : [inherited];
    return { name, value, readOnly: false, configSource: isOwn ? Source.topic : Source.default, configType: ConfigType[type], synonyms, documentation: doc };
  });
}

/** The defaults of topics, and the few other facts that tools look for. All are read-only, because a broker reads its settings only when it starts. */
export function brokerEntries(edge: KafkaEdge): ConfigEntry[] {
  const { view } = edge.routing;
  const defaults = defaultState(defaultsOf(edge));
  const entry = (name: string, type: keyof typeof ConfigType, given: string | number | boolean | null, source: number = Source.default): ConfigEntry => {
    const value = given === null ? null : String(given);
    return { name, value, readOnly: true, configSource: source, configType: ConfigType[type], synonyms: [{ name, value, source }], documentation: null };
  };
  const address = edge.addressOf(view.self);
  return [
    entry("advertised.listeners", "string", address === undefined ? null : `CLIENT://${address.host}:${address.port}`, Source.brokerFile),
    entry("broker.id", "int", view.self, Source.brokerFile),
    entry("node.id", "int", view.self, Source.brokerFile),
    entry("broker.rack", "string", view.broker(view.self)?.rack || null, Source.brokerFile),
    entry("log.dirs", "string", edge.settings.dataFolder, Source.brokerFile),
    entry("auto.create.topics.enable", "boolean", edge.settings.autoCreateTopics, Source.brokerFile),
    entry("remote.log.storage.system.enable", "boolean", edge.settings.hasStore === true, Source.brokerFile),
    entry("delete.topic.enable", "boolean", true),
    entry("num.partitions", "int", 1),
    entry("default.replication.factor", "int", defaults.replicas),
    // kafka-ui chooses its requests by this version. It is the release whose APIs are closest to those that Quire serves.
    entry("inter.broker.protocol.version", "string", "3.7"),
    ...TOPIC_CONFIGS.flatMap(({ brokerName, type, show }) => (brokerName === undefined ? [] : entry(brokerName, type, show(defaults)))),
  ];
}
