import { QuireError } from "../../../../base/errors.ts";
import { SHARE_CONFIGS } from "../../../../base/queues/share-configs.ts";
import type { ShareGroupConfigs } from "../../../../client/backup/backup-calls.ts";
import { ListConfigResourcesClient } from "../wire-client/generated/list-config-resources.ts";
import { listGroups } from "../wire-client/group-offsets.ts";
import type { KafkaCluster } from "../wire-client/kafka-cluster.ts";
import { succeeded } from "../wire-client/kafka-error.ts";
import { ownConfigs, RESOURCES } from "../wire-client/topic-configs.ts";

/**
 * Reads the configurations of a Kafka cluster's groups. `unusable` has those that cannot be read, or that Quire does
 * not accept.
 */
export async function kafkaShareConfigs(cluster: KafkaCluster) {
  const usable: ShareGroupConfigs[] = [];
  const unusable: { readonly group: string; readonly name: string }[] = [];
  for (const [group, own] of await ownConfigs(cluster, "group", await configuredGroups(cluster))) {
    if (own instanceof QuireError) {
      if (own.retry !== "never") throw own;
      unusable.push({ group, name: "all" });
      continue;
    }
    const configs = SHARE_CONFIGS.flatMap(({ name, parse }) => {
      const value = parse(own.get(name) ?? "");
      return value === undefined ? [] : { name, value: String(value) };
    });
    if (configs.length > 0) usable.push({ group, configs });
    for (const name of own.keys()) if (!configs.some((config) => config.name === name)) unusable.push({ group, name });
  }
  return { usable, unusable };
}

/**
 * The list needs Kafka 4.1, and a permission on the cluster. Without it, only the share groups that have had members
 * are found.
 */
async function configuredGroups(cluster: KafkaCluster): Promise<string[]> {
  const request = { resourceTypes: [RESOURCES.group.resourceType] };
  try {
    const response = await cluster.askAny((address) =>
      cluster.brokers.send(address, ListConfigResourcesClient, request, { minVersion: 1 }),
    );
    return succeeded("listing the configured groups", response).configResources.map(({ resourceName }) => resourceName);
  } catch (thrown) {
    if (!(thrown instanceof QuireError && thrown.retry === "never")) throw thrown;
    return await listGroups(cluster, ["share"]);
  }
}
