import { type CallContext, countdown, ownCall } from "../../../../../base/call-context.ts";
import { QuireError, toRefusal } from "../../../../../base/errors.ts";
import { limits } from "../../../../../base/limits.ts";
import type { GroupInfo } from "../../../../../core/cluster/group-info.ts";
import { awaitGroups } from "../../../../../server/routing/await-view.ts";
import { showsVersion } from "../../../../../server/routing/newest-group.ts";
import type { GroupAnswer, GroupRequest } from "../../../service/groups/group-request.ts";
import { isRemotingGroup } from "../../../service/groups/members.ts";
import type { RocketmqRouting } from "../../../service/rocketmq-routing.ts";

/** Longer than an election. */
const ASK_MS = 10_000;
/** Clients give a lock request 1 s. */
const VISIBLE_MS_MAX = 500;

/** The context of work for a client whose permissions are checked. It goes on if the client disconnects. */
export const brokerCall = ({ clock }: RocketmqRouting): CallContext => ownCall(countdown(clock, ASK_MS));

/** Resolves when this broker shows the result, because the client's next request arrives here. */
export async function askCoordinator(
  routing: RocketmqRouting,
  group: string,
  request: GroupRequest,
): Promise<GroupAnswer> {
  const answer = await routing.groupCalls.coordinate({ group, request }, brokerCall(routing)).catch(toRefusal);
  if (answer instanceof QuireError) throw answer.reason === "GROUP_KIND_MISMATCH" ? usedByGrpc(group) : answer;
  await awaitGroups(routing, VISIBLE_MS_MAX, () => showsVersion(routing.groups, answer.version));
  return answer;
}

/** Whether `GroupInfo.topics` has the topic, or may have had it. */
export const hasBegun = ({ topics }: GroupInfo, topic: string): boolean =>
  topics.length >= limits.topicsPerSubscription || topics.includes(topic);

/** Makes sure that the group can commit, and that it lists the topics. */
export async function openGroup(routing: RocketmqRouting, name: string, topics: readonly string[]): Promise<void> {
  const group = routing.groups.group(name);
  if (isRemotingGroup(group) && topics.every((topic) => hasBegun(group, topic))) return;
  await askCoordinator(routing, name, { type: "open", topics: topics.slice(0, limits.topicsPerSubscription) });
}

export const usedByGrpc = (group: string): QuireError =>
  new QuireError(
    "GROUP_KIND_MISMATCH",
    `group ${group} is a queue group, such as one of gRPC consumers, whose progress Remoting consumers cannot share; ` +
      'use another consumer group, or stop its consumers and delete it with "quire queue delete"',
    { details: { group } },
  );
