import { AlterShareGroupOffsets } from "../../protocol/generated/alter-share-group-offsets.js";
import { DeleteShareGroupOffsets } from "../../protocol/generated/delete-share-group-offsets.js";
import { DescribeShareGroupOffsets } from "../../protocol/generated/describe-share-group-offsets.js";
import { ShareAcknowledge } from "../../protocol/generated/share-acknowledge.js";
import { ShareFetch } from "../../protocol/generated/share-fetch.js";
import { ShareGroupDescribe } from "../../protocol/generated/share-group-describe.js";
import { ShareGroupHeartbeat } from "../../protocol/generated/share-group-heartbeat.js";
import { answerEach, checkCount, distinct } from "../admin/admin-steps.js";
import { type Outcome, outcomeOf } from "../admin/refusal.js";
import { type KafkaEdge, type ServedApi, serve } from "../server/api.js";
import { authorizedOperations } from "../server/authorized-operations.js";
import { describeShareGroup } from "./share-admin.js";
import { ShareFetchHandler } from "./share-fetch-handler.js";
import { shareHeartbeat } from "./share-heartbeat.js";
import { alterOffsets, deleteOffsets, describeOffsets } from "./share-offsets.js";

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
          authorizedOperations: authorizedOperations(edge, call, "group", groupId),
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
