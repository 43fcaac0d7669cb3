import type { QuireError } from "../../../base/errors.js";
import { DescribeConfigsClient, type DescribeConfigsResourceResult } from "./generated/describe-configs.js";
import type { KafkaCluster } from "./kafka-cluster.js";
import { errorOf } from "./kafka-error.js";

const TOPIC_RESOURCE = 2;
const TOPICS_PER_REQUEST = 500;

/** The settings in force, by Kafka's names, including the defaults of the brokers. */
export type TopicConfigs = ReadonlyMap<string, string>;

/** Returns the settings `keys` of each topic, or the reason why they cannot be read. */
export async function topicConfigs(cluster: KafkaCluster, topics: readonly string[], keys: readonly string[]): Promise<Map<string, TopicConfigs | QuireError>> {
  const found = new Map<string, TopicConfigs | QuireError>();
  for (let first = 0; first < topics.length; first += TOPICS_PER_REQUEST) {
    const resources = topics
      .slice(first, first + TOPICS_PER_REQUEST)
      .map((resourceName) => ({ resourceType: TOPIC_RESOURCE, resourceName, configurationKeys: keys }));
    const { results } = await cluster.askAny((address) => cluster.brokers.send(address, DescribeConfigsClient, { resources }, { minVersion: 1 }));
    for (const result of results) found.set(result.resourceName, errorOf("reading its settings", result) ?? valuesOf(result.configs));
  }
  return found;
}

const valuesOf = (configs: readonly DescribeConfigsResourceResult[]): TopicConfigs =>
  new Map(configs.flatMap(({ name, value }) => (value === null ? [] : [[name, value] as const])));
