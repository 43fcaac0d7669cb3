import { maySee } from "../../../../../base/call-context.ts";
import type {
  ListConfigResourcesRequest,
  ListConfigResourcesResponse,
} from "../../../protocol/generated/list-config-resources.ts";
import type { KafkaCall, KafkaEdge } from "../../server/api.ts";
import { toErrorCode } from "../../server/to-error-code.ts";
import { flatMapAll } from "../admin-steps.ts";
import { needConfigs } from "../finer-rights.ts";

const ResourceType = { topic: 2, broker: 4, clientMetrics: 16, group: 32 } as const;

/** Lists topics, brokers, and share groups with configurations. The lists of all other types are empty. */
export async function listConfigResources(
  edge: KafkaEdge,
  request: ListConfigResourcesRequest,
  call: KafkaCall,
): Promise<ListConfigResourcesResponse> {
  const errorCode = await needConfigs(call, "cluster").catch((thrown: unknown) => toErrorCode(thrown, "cluster"));
  if (errorCode !== undefined) return { errorCode };
  const { view, queues } = edge.routing;
  const types = new Set(call.version === 0 ? [ResourceType.clientMetrics] : request.resourceTypes);
  const all = [
    ...(await flatMapAll(call, view.topics(), ({ name }) =>
      maySee(call, "topic", name) ? [{ resourceType: ResourceType.topic, resourceName: name }] : [],
    )),
    ...view.brokers().map(({ nodeId }) => ({ resourceType: ResourceType.broker, resourceName: String(nodeId) })),
    ...queues.view
      .configuredShareGroups()
      .flatMap((name) => (maySee(call, "group", name) ? { resourceType: ResourceType.group, resourceName: name } : [])),
  ];
  return { configResources: all.filter(({ resourceType }) => types.size === 0 || types.has(resourceType)) };
}
