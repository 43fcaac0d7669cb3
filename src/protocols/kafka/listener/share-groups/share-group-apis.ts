import { AlterShareGroupOffsets } from "../../protocol/generated/alter-share-group-offsets.ts";
import { DeleteShareGroupOffsets } from "../../protocol/generated/delete-share-group-offsets.ts";
import { DescribeShareGroupOffsets } from "../../protocol/generated/describe-share-group-offsets.ts";
import { ShareAcknowledge } from "../../protocol/generated/share-acknowledge.ts";
import { ShareFetch } from "../../protocol/generated/share-fetch.ts";
import { ShareGroupDescribe } from "../../protocol/generated/share-group-describe.ts";
import { ShareGroupHeartbeat } from "../../protocol/generated/share-group-heartbeat.ts";
import { answerEach, checkCount, distinct } from "../admin/admin-steps.ts";
import { type Outcome, outcomeOf } from "../admin/refusal.ts";
import { type KafkaEdge, type ServedApi, serve } from "../server/api.ts";
import { authorizedOperations } from "../server/authorized-operations.ts";
import { describeShareGroup } from "./share-admin.ts";
import { ShareFetchHandler } from "./share-fetch-handler.ts";
import { shareHeartbeat } from "./share-heartbeat.ts";
import { alterOffsets, deleteOffsets, describeOffsets } from "./share-offsets.ts";

const failure = (thrown: unknown): Outcome => outcomeOf(thrown, "group");

export function shareGroupApis(edge: KafkaEdge): ServedApi[] {
  const { routing } = edge;
  const handler = new ShareFetchHandler(edge);
  return [
    serve(ShareGroupHeartbeat, (request, call) => shareHeartbeat(routing, request, call).catch(failure)),
    serve(ShareFetch, (request, call) => handler.fetch(request, call).catch(failure)),
    serve(ShareAcknowledge, (request, call) => handler.acknowledge(request, call).catch(failure)),
    serve(AlterShareGroupOffsets, (request, call) => alterOffsets(routing, request, call).catch(failure)),
    serve(DeleteShareGroupOffsets, (request, call) => deleteOffsets(routing, request, call).catch(failure)),
    serve(ShareGroupDescribe, async ({ groupIds, includeAuthorizedOperations }, call) => {
      checkCount(groupIds.length, "groups");
      const groups = await answerEach(call, [...new Set(groupIds)], async (groupId) => ({
        groupId,
        ...(await describeShareGroup(routing, groupId, call).catch(failure)),
        ...(includeAuthorizedOperations && {
          authorizedOperations: authorizedOperations(call, "group", groupId),
        }),
      }));
      return { groups };
    }),
    serve(DescribeShareGroupOffsets, async (request, call) => {
      checkCount(request.groups.length, "groups");
      const named = distinct(request.groups, ({ groupId }) => groupId);
      const groups = await answerEach(call, named, async ({ item }) => ({
        groupId: item.groupId,
        ...(await describeOffsets(routing, item, call).catch(failure)),
      }));
      return { groups };
    }),
  ];
}
