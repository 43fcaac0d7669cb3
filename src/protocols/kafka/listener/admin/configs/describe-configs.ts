import type { DescribeConfigsRequest, DescribeConfigsResponse } from "../../../protocol/generated/describe-configs.ts";
import type { KafkaCall, KafkaEdge } from "../../server/api.ts";
import { answerEach, checkCount, distinct, ITEMS_MAX } from "../admin-steps.ts";
import { needConfigs } from "../finer-rights.ts";
import { outcomeOf, refuse, SUCCESS, shown } from "../refusal.ts";
import { userTopic } from "../topics/user-topic.ts";
import { brokerEntries } from "./broker-entries.ts";
import { type ConfigEntry, defaultsOf, isDefault, topicEntries } from "./config-entries.ts";
import { type ConfigResource, keyOfResource, kindOf } from "./config-resource.ts";
import { groupEntries } from "./group-configs.ts";

export async function describeConfigs(
  edge: KafkaEdge,
  request: DescribeConfigsRequest,
  call: KafkaCall,
): Promise<DescribeConfigsResponse> {
  // Kafka's tools ask for all topics at once.
  checkCount(request.resources.length, "resources", ITEMS_MAX + edge.routing.view.topics().length);
  // A repeated resource is answered once, so that a short request cannot ask for a huge response.
  const results = await answerEach(
    call,
    distinct(request.resources, keyOfResource),
    async ({ item: { configurationKeys, ...resource } }) => {
      try {
        // Older clients send an empty list in place of null.
        const keys =
          configurationKeys === null || configurationKeys.length === 0 ? undefined : new Set(configurationKeys);
        const configs = (await entriesOf(edge, resource, call))
          .filter(({ name }) => keys?.has(name) ?? true)
          .map((entry) => ({
            ...entry,
            isDefault: isDefault(entry),
            synonyms: request.includeSynonyms ? entry.synonyms : [],
            documentation: request.includeDocumentation ? entry.documentation : null,
          }));
        return { ...resource, ...SUCCESS, configs };
      } catch (thrown) {
        return { ...resource, ...outcomeOf(thrown) };
      }
    },
  );
  return { results };
}

async function entriesOf(edge: KafkaEdge, resource: ConfigResource, call: KafkaCall): Promise<ConfigEntry[]> {
  const { resourceName: name } = resource;
  if (kindOf(resource) === "group") {
    await needConfigs(call, "group", name);
    return groupEntries(edge.routing, name);
  }
  if (kindOf(resource) === "topic") {
    await needConfigs(call, "topic", name);
    return topicEntries(await userTopic(edge.routing, name, call), defaultsOf(edge));
  }
  await needConfigs(call, "cluster");
  // The empty name asks for what was set for all brokers at run time.
  if (name === "") return [];
  const { self } = edge.routing.view;
  return name === String(self)
    ? brokerEntries(edge)
    : refuse("INVALID_REQUEST", `this is broker ${self}, not ${shown(name)}; ask each broker about itself`);
}
