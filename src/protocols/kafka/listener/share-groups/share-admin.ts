/** Describes and deletes share groups. */
import { maySee } from "../../../../base/call-context.ts";
import type { QueueGroupInfo } from "../../../../core/cluster/queue-info.ts";
import { audited } from "../../../../server/routing/audited.ts";
import { changeQueues, reportQueues } from "../../../../server/routing/queues/queue-groups.ts";
import type { Routing } from "../../../../server/routing/routing.ts";
import type { DescribedGroup } from "../../protocol/generated/share-group-describe.ts";
import { refuse } from "../admin/refusal.ts";
import type { KafkaCall } from "../server/api.ts";
import { checkGroup, needJobs, queueGroupsOf } from "./share-group.ts";
import { assignmentOf } from "./share-heartbeat.ts";
import { ShareMembers } from "./share-members.ts";

/** @throws QuireError if this broker does not coordinate the group */
export const isShareGroup = (routing: Routing, name: string): boolean =>
  ShareMembers.at(routing, name).of(name).size + queueGroupsOf(routing, name).length > 0;

export function checkExists(routing: Routing, name: string): void {
  if (!isShareGroup(routing, name)) refuse("GROUP_ID_NOT_FOUND", `there is no share group ${name}`, "GROUP_NOT_FOUND");
}

export async function describeShareGroup(routing: Routing, name: string, call: KafkaCall): Promise<DescribedGroup> {
  await checkGroup(routing, name, "describe", call);
  checkExists(routing, name);
  const members = [...ShareMembers.at(routing, name).of(name).values()];
  if (!members.every(({ topics }) => topics.every((topic) => maySee(call, "topic", topic))))
    refuse("TOPIC_AUTHORIZATION_FAILED", "the group reads topics that the user may not describe");
  const groupEpoch = Math.max(0, ...members.map(({ epoch }) => epoch));
  return {
    groupState: members.length > 0 ? "Stable" : "Empty",
    groupEpoch,
    assignmentEpoch: groupEpoch,
    assignorName: "simple",
    members: members.map(({ memberId, rackId, epoch, clientId, clientHost, topics }) => ({
      memberId,
      rackId,
      memberEpoch: epoch,
      clientId,
      clientHost: `/${clientHost}`,
      subscribedTopicNames: topics,
      assignment: { topicPartitions: assignmentOf(routing, name, topics) },
    })),
  };
}

/**
 * Also asks the leaders, which know the workers of other protocols, and members that have not found a new coordinator
 * yet.
 */
export async function checkUnused(routing: Routing, name: string, call: KafkaCall): Promise<void> {
  const visible = queueGroupsOf(routing, name).filter(({ topic }) => maySee(call, "topic", topic));
  const reports = await reportQueues(routing, visible, call);
  const workers = reports.flatMap((report) => report.workers);
  if (workers.length + ShareMembers.at(routing, name).of(name).size > 0)
    refuse(
      "NON_EMPTY_GROUP",
      `group ${name} has members, workers or locked records; stop its consumers, and try again`,
      "GROUP_NOT_EMPTY",
    );
  const unknown = visible.find(
    ({ topic }, at) => (reports[at]?.partitions.length ?? 0) < (routing.view.topic(topic)?.partitions ?? 0),
  );
  if (unknown !== undefined)
    refuse(
      "COORDINATOR_LOAD_IN_PROGRESS",
      `a partition of ${unknown.topic} has not reported the workers of group ${name}; try again`,
      "NOT_READY",
    );
}

export async function deleteQueueGroup(
  routing: Routing,
  { topic, name }: QueueGroupInfo,
  call: KafkaCall,
): Promise<void> {
  await audited(call, { topic, group: name }, () => changeQueues(routing, { kind: "delete-queue", topic, name }, call));
}

/**
 * Keeps the configurations, as Kafka does. Also keeps the queue groups of other protocols: tools list idle ones as
 * empty consumer groups, which look safe to delete. The caller checks the permission on the group.
 */
export async function deleteShareGroup(routing: Routing, name: string, call: KafkaCall): Promise<void> {
  const groups = queueGroupsOf(routing, name).filter(({ isShare }) => isShare);
  if (groups.length + ShareMembers.at(routing, name).of(name).size === 0)
    refuse(
      "GROUP_ID_NOT_FOUND",
      `${name} was not created as a share group; use "quire queue delete"`,
      "GROUP_NOT_FOUND",
    );
  for (const group of groups) await needJobs(call, "describe", group);
  await checkUnused(routing, name, call);
  for (const group of groups) await deleteQueueGroup(routing, group, call);
}
