/** DescribeGroups, ListGroups and DeleteGroups. */

import { maySee } from "../../../../base/call-context.ts";
import { QuireError } from "../../../../base/errors.ts";
import { filterInTurns } from "../../../../base/scheduler/long-lists.ts";
import { mapSome } from "../../../../server/routing/map-some.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import type { DeleteGroupsRequest, DeleteGroupsResponse } from "../../protocol/generated/delete-groups.ts";
import type {
  DescribedGroup,
  DescribeGroupsRequest,
  DescribeGroupsResponse,
} from "../../protocol/generated/describe-groups.ts";
import type { ListGroupsRequest, ListGroupsResponse } from "../../protocol/generated/list-groups.ts";
import { ClassicMembership } from "../../state/groups/classic/classic-membership.ts";
import type { KafkaGroupCoordinator } from "../../state/groups/kafka-group-coordinator.ts";
import { kafkaGroupsOf } from "../../state/groups/local-kafka-groups.ts";
import type { KafkaCall } from "../server/api.ts";
import { authorizedOperations } from "../server/authorized-operations.ts";
import { deleteShareGroup, isShareGroup } from "../share-groups/share-admin.ts";
import type { GroupEdge } from "./group-edge.ts";

const GROUPS_AT_A_TIME = 256;
const LOADING: ListGroupsResponse = { errorCode: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS };

export async function describeGroups(
  edge: GroupEdge,
  request: DescribeGroupsRequest,
  call: KafkaCall,
): Promise<DescribeGroupsResponse> {
  const groups = await mapSome(
    [...new Set(request.groups)],
    GROUPS_AT_A_TIME,
    (groupId) =>
      edge.withGroup<DescribedGroup>(
        call,
        { operation: "describe", groupId },
        (errorCode) => ({ groupId, errorCode }),
        async (coordinator) => ({
          ...(edge.showsNative(coordinator, groupId, call)
            ? await edge.native.describe(groupId, call)
            : describe(coordinator, groupId)),
          ...(request.includeAuthorizedOperations && {
            authorizedOperations: authorizedOperations(call, "group", groupId),
          }),
        }),
      ),
    call.lane,
  );
  return { groups };
}

/**
 * As in Kafka, an unknown group is `Dead`, and so is a group of the new consumer protocol, which has a request of its
 * own.
 */
function describe(coordinator: KafkaGroupCoordinator, groupId: string): DescribedGroup {
  const summary = coordinator.summary(groupId);
  if (summary?.type !== "classic") return { groupId, groupState: "Dead" };
  const group = coordinator.membership(groupId);
  const { protocol, members } =
    group instanceof ClassicMembership ? group.describeOpaque() : { protocol: "", members: [] };
  return {
    groupId,
    groupState: summary.state,
    protocolType: summary.protocolType,
    protocolData: protocol,
    members: members.map(({ memberId, instanceId, clientId, clientHost, metadata, assignment }) => ({
      memberId,
      groupInstanceId: instanceId,
      clientId,
      // Kafka prints a Java address, and tools remove the slash.
      clientHost: `/${clientHost}`,
      memberMetadata: Buffer.from(metadata, "base64"),
      memberAssignment: Buffer.from(assignment, "base64"),
    })),
  };
}

/** Lists the groups that this broker coordinates. Clients ask every broker. */
export async function listGroups(
  { routing, native }: GroupEdge,
  { statesFilter, typesFilter }: ListGroupsRequest,
  call: KafkaCall,
): Promise<ListGroupsResponse> {
  const kafkaGroups = kafkaGroupsOf(routing.dataPlane);
  if (!routing.view.ready) return LOADING;
  const names = await native.namesHere(call).catch((thrown: unknown) => {
    if (!(thrown instanceof QuireError)) throw thrown;
    return undefined;
  });
  if (names === undefined || kafkaGroups.isLoading) return LOADING;
  const hasState = matcherOf(statesFilter);
  const hasType = matcherOf(typesFilter);
  const ofKafka = kafkaGroups.coordinators().flatMap((coordinator) => coordinator.list());
  const taken = new Set(ofKafka.map(({ groupId }) => groupId));
  // Lag exporters ignore share groups, so a queue group has that type only in a list without classic groups.
  const asShare = !hasType("classic");
  const shown = names.filter((name) => (asShare ? native.queuesOf(name, call).length > 0 : !taken.has(name)));
  const ofQuire = (await native.summarize(shown, call)).map((group) =>
    asShare ? { ...group, type: "share", protocolType: "share" } : group,
  );
  const groups = await filterInTurns(
    routing.scheduler.of(call),
    [...ofKafka, ...ofQuire],
    ({ groupId, state, type }) => hasState(state) && hasType(type) && maySee(call, "group", groupId),
  );
  return {
    groups: groups.map(({ groupId, protocolType, state, type }) => ({
      groupId,
      protocolType,
      groupState: state,
      groupType: type,
    })),
  };
}

/** An empty filter matches everything. */
function matcherOf(filter: readonly string[]): (name: string) => boolean {
  const names = new Set(filter.map((name) => name.trim().toLowerCase()));
  return (name) => names.size === 0 || names.has(name.toLowerCase());
}

export async function deleteGroups(
  edge: GroupEdge,
  request: DeleteGroupsRequest,
  call: KafkaCall,
): Promise<DeleteGroupsResponse> {
  const results = await mapSome(
    [...new Set(request.groupsNames)],
    GROUPS_AT_A_TIME,
    (groupId) =>
      edge.withGroup(
        call,
        { operation: "delete", groupId },
        (errorCode) => ({ groupId, errorCode }),
        async (coordinator) => {
          if (coordinator.summary(groupId) === undefined && isShareGroup(edge.routing, groupId)) {
            await deleteShareGroup(edge.routing, groupId, call);
            return { groupId, errorCode: ErrorCode.NONE };
          }
          const outcome = await coordinator.deleteGroup(groupId);
          if (outcome?.refusal !== "GROUP_ID_NOT_FOUND") call.auditChange({ group: groupId }, outcome?.refusal ?? "OK");
          return { groupId, errorCode: edge.codeOf(groupId, outcome) };
        },
      ),
    call.lane,
  );
  return { results };
}
