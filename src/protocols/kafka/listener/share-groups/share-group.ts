/** Maps a share group to queue groups, and its members to workers. */

import { QuireError } from "../../../../base/errors.ts";
import { checkQueueGroupName } from "../../../../base/names.ts";
import type { ShareSettings } from "../../../../base/queues/share-settings.ts";
import type { QueueGroupInfo, QueuesView } from "../../../../core/cluster/queue-info.ts";
import { toTouchCompanionGroup } from "../../../../server/routing/owner-permissions.ts";
import type { Routing } from "../../../../server/routing/routing.ts";
import { checkReady } from "../../../../server/routing/topics.ts";
import type { KafkaGroupCoordinator } from "../../state/groups/kafka-group-coordinator.ts";
import { kafkaGroupsOf } from "../../state/groups/local-kafka-groups.ts";
import { need } from "../admin/admin-steps.ts";
import { refuse, shown } from "../admin/refusal.ts";
import type { KafkaCall } from "../server/api.ts";

export type QueueName = Pick<QueueGroupInfo, "topic" | "name">;

const MEMBER_ID = /^[!-~]{1,100}$/;

/** One request can name thousands of groups. */
const indexes = new WeakMap<QueuesView, { readonly version: number; readonly byName: Map<string, QueueGroupInfo[]> }>();

/** Returns the queue groups of a share group, sorted by topic. */
export function queueGroupsOf({ queues: { view } }: Routing, name: string): readonly QueueGroupInfo[] {
  let index = indexes.get(view);
  if (index?.version !== view.version) {
    const groups = view.groups().filter(({ amqp }) => amqp === undefined);
    index = { version: view.version, byName: Map.groupBy(groups, (group) => group.name) };
    indexes.set(view, index);
  }
  return index.byName.get(name) ?? [];
}

export const queueGroupOf = ({ queues }: Routing, { topic, name }: QueueName): QueueGroupInfo | undefined =>
  queues.view.groupsOf(topic).find((group) => group.name === name && group.amqp === undefined);

/** The settings of a new queue group. As in Kafka, a released record is available again at once. */
export const queueDefaults = ({ deliveriesMax }: ShareSettings) => ({
  failuresMax: deliveriesMax,
  retryDelayMsMin: 1,
  retryDelayMsMax: 1,
});

/** Returns the name of a member in leases. It includes the user, so that no other user can act as this member. */
export function workerOf(memberId: string | null, { caller: { principal } }: KafkaCall): string {
  if (memberId === null || !MEMBER_ID.test(memberId))
    refuse(
      "INVALID_REQUEST",
      `the member id is ${shown(memberId ?? "")}; use 1 to 100 ASCII characters without spaces`,
    );
  return principal === undefined ? memberId : `${memberId} (${principal})`;
}

/** @throws QuireError PERMISSION_DENIED, INVALID_NAME, NOT_READY */
export async function checkGroup(
  routing: Routing,
  name: string,
  operation: "read" | "describe" | "delete",
  call: KafkaCall,
): Promise<void> {
  await need(call, operation, "group", name);
  checkQueueGroupName(name);
  checkReady(routing.view);
}

/**
 * Checks the permissions on the topic for a request that takes, changes or discards the jobs of a queue group.
 *
 * @throws QuireError PERMISSION_DENIED
 */
export async function needJobs(call: KafkaCall, operation: "read" | "describe", group: QueueName): Promise<void> {
  await need(call, operation, "topic", group.topic);
  for (const more of toTouchCompanionGroup(group)) await need(call, more.operation, more.resource, more.name);
}

/** @throws QuireError if this broker does not coordinate the group */
export function coordinatorOf({ dataPlane }: Routing, name: string): KafkaGroupCoordinator {
  try {
    return kafkaGroupsOf(dataPlane).of(name);
  } catch (thrown) {
    if (thrown instanceof QuireError && thrown.reason === "TOPIC_NOT_FOUND")
      refuse("NOT_COORDINATOR", "there are no coordinators yet; send FindCoordinator");
    throw thrown;
  }
}

/** DeleteGroups does not say which kind it means, so a new share group must not take the id of a consumer group. */
export function checkNoConsumerGroup(routing: Routing, name: string): void {
  if (coordinatorOf(routing, name).summary(name) !== undefined && queueGroupsOf(routing, name).length === 0)
    refuse("GROUP_ID_NOT_FOUND", `${name} is a consumer group; choose another group.id, or delete that group`);
}
