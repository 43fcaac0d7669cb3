import type { QuireError } from "../../../../base/errors.ts";
import { DescribeConfigsClient, type DescribeConfigsResourceResult } from "./generated/describe-configs.ts";
import { MetadataClient } from "./generated/metadata.ts";
import { addressOf, type KafkaCluster } from "./kafka-cluster.ts";
import { errorOf, succeeded } from "./kafka-error.ts";

/** The numbers of the protocol: the type of a resource, and the source of a value that was set on it. */
export const RESOURCES = {
  topic: { resourceType: 2, ownSource: 1 },
  group: { resourceType: 32, ownSource: 8 },
} as const;
const BROKER = 4;
const RESOURCES_PER_REQUEST = 500;

/** The settings in force, by Kafka's names, including the defaults of the brokers. */
export type TopicConfigs = ReadonlyMap<string, string>;

/** Returns the settings `keys` of each topic, or the reason why they cannot be read. */
export const topicConfigs = (
  cluster: KafkaCluster,
  topics: readonly string[],
  keys: readonly string[],
): Promise<Described> => describe(cluster, "topic", topics, keys);

/** Like `topicConfigs`, for all settings that were set on the resources themselves. */
export const ownConfigs = (
  cluster: KafkaCluster,
  kind: keyof typeof RESOURCES,
  names: readonly string[],
): Promise<Described> => describe(cluster, kind, names, null);

/** Returns some settings of any broker. @throws QuireError */
export async function brokerConfigs(cluster: KafkaCluster, keys: readonly string[]): Promise<TopicConfigs> {
  const { brokers } = await cluster.askAny((address) => cluster.brokers.send(address, MetadataClient, { topics: [] }));
  const [broker] = brokers;
  if (broker === undefined) return new Map();
  const resources = [{ resourceType: BROKER, resourceName: String(broker.nodeId), configurationKeys: keys }];
  const { results } = await cluster.brokers.send(addressOf(broker), DescribeConfigsClient, { resources });
  return valuesOf(results.flatMap((result) => succeeded("reading its settings", result).configs));
}

type Described = Map<string, TopicConfigs | QuireError>;

async function describe(
  cluster: KafkaCluster,
  kind: keyof typeof RESOURCES,
  names: readonly string[],
  keys: readonly string[] | null,
): Promise<Described> {
  const { resourceType, ownSource } = RESOURCES[kind];
  const isWanted = ({ configSource }: DescribeConfigsResourceResult): boolean =>
    keys !== null || configSource === ownSource;
  const found: Described = new Map();
  for (let first = 0; first < names.length; first += RESOURCES_PER_REQUEST) {
    const resources = names
      .slice(first, first + RESOURCES_PER_REQUEST)
      .map((resourceName) => ({ resourceType, resourceName, configurationKeys: keys }));
    const { results } = await cluster.askAny((address) =>
      cluster.brokers.send(address, DescribeConfigsClient, { resources }, { minVersion: 1 }),
    );
    for (const result of results)
      found.set(
        result.resourceName,
        errorOf("reading its settings", result) ?? valuesOf(result.configs.filter(isWanted)),
      );
  }
  return found;
}

const valuesOf = (configs: readonly DescribeConfigsResourceResult[]): TopicConfigs =>
  new Map(configs.flatMap(({ name, value }) => (value === null ? [] : [[name, value] as const])));
