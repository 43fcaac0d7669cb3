import type { CallContext } from "../../../../../base/call-context.ts";
import { checkTopicName } from "../../../../../base/names.ts";
import type { TopicInfo } from "../../../../../core/cluster/view.ts";
import type { Routing } from "../../../../../server/routing/routing.ts";
import { findTopic } from "../../../../../server/routing/topics.ts";

/**
 * The check of the name keeps internal topics out of reach, which the cluster view also knows.
 *
 * @throws QuireError INVALID_NAME, NOT_READY, TOPIC_NOT_FOUND
 */
export async function userTopic(routing: Routing, name: string, context: CallContext): Promise<TopicInfo> {
  checkTopicName(name);
  return await findTopic(routing, name, context);
}
