/** The configurations of a topic, as responses list them. */
import { defaultReplicas } from "../../../../../core/cluster/controller/placement.ts";
import type { KafkaEdge } from "../../server/api.ts";
import { describedConfigs } from "./kept-configs.ts";
import { type ClusterDefaults, ConfigType, defaultStateFor, type TopicState } from "./topic-configs.ts";

/** The numbers of the protocol. */
export const Source = { topic: 1, brokerFile: 4, default: 5 } as const;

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
  partitions: settings.defaultPartitions,
  localRetentionMs: settings.hasStore === true ? settings.localRetentionMs : 0,
});

export function topicEntries(topic: TopicState, cluster: ClusterDefaults): ConfigEntry[] {
  const defaults = defaultStateFor(topic, cluster);
  return describedConfigs(topic, defaults).map(
    ({ config: { name, brokerName = name, type, doc, show }, value, isOwn }) => {
      const inherited = { name: brokerName, value: show(defaults), source: Source.default };
      const synonyms = isOwn ? [{ name, value, source: Source.topic }, inherited] : [inherited];
      return {
        name,
        value,
        readOnly: false,
        configSource: isOwn ? Source.topic : Source.default,
        configType: ConfigType[type],
        synonyms,
        documentation: doc,
      };
    },
  );
}
