import { maySee } from "../../../../../base/call-context.js";
import { ErrorCode } from "../../../protocol/error-codes.js";
import type {
  ListConfigResourcesRequest,
  ListConfigResourcesResponse,
} from "../../../protocol/generated/list-config-resources.js";
import type { KafkaCall, KafkaEdge } from "../../server/api.js";
import { flatMapAll } from "../admin-steps.js";

const ResourceType = { topic: 2, broker: 4, clientMetrics: 16, group: 32 } as const;

/** Lists topics, brokers, and share groups with configurations. The lists of all other types are empty. */
export async function listConfigResources(
  { routing: { view, queues } }: KafkaEdge,
  request: ListConfigResourcesRequest,
  call: KafkaCall,
): Promise<ListConfigResourcesResponse> {
  if (!(await call.may("describe", "cluster", ""))) return { errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED };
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
