import type { Permission, Permissions } from "../../base/access/access.ts";
import type { Caller } from "../../base/call-context.ts";
import type { ConnectionDescription } from "../../base/connections/connection-description.ts";
import { shortened } from "../../base/shown.ts";
import { clusterLoad } from "../../server/routing/load.ts";
import { type Lookup, onCluster, onGroup, onTopic } from "../../server/routing/needs.ts";
import type { GetHistoryRequest } from "../../wire/generated/messages.ts";
import { connectionService, statisticsService } from "../../wire/services.ts";
import { closeConnection, listConnections } from "../connections/connection-service.ts";
import { LOOKUP_MS, type MethodRow, unary } from "../method-row.ts";
import { altersCluster, describesCluster, filtered, toSeeQueueHistory } from "../security/needs.ts";
import {
  getClusterStatistics,
  getHistory,
  listGroupStatistics,
  listPartitionStatistics,
  listQueueStatistics,
  listTopicStatistics,
} from "../statistics-service.ts";
import { getTopicTraffic } from "../topic-traffic.ts";
import { atWidestView } from "../widest-view.ts";

export const statisticsMethods: readonly MethodRow[] = [
  unary(statisticsService.GetClusterStatistics, {
    deadlineMs: LOOKUP_MS,
    writes: false,
    needs: describesCluster,
    handle: atWidestView(statisticsService.GetClusterStatistics, getClusterStatistics),
  }),
  unary(statisticsService.ListTopicStatistics, {
    deadlineMs: LOOKUP_MS,
    writes: false,
    needs: filtered,
    handle: atWidestView(statisticsService.ListTopicStatistics, listTopicStatistics),
  }),
  unary(statisticsService.ListPartitionStatistics, {
    deadlineMs: LOOKUP_MS,
    writes: false,
    needs: ({ topic }) => [onTopic("describe", topic)],
    handle: atWidestView(statisticsService.ListPartitionStatistics, listPartitionStatistics),
  }),
  unary(statisticsService.ListGroupStatistics, {
    deadlineMs: LOOKUP_MS,
    writes: false,
    needs: ({ topic }) => (topic === "" ? [] : [onTopic("describe", topic)]),
    handle: atWidestView(statisticsService.ListGroupStatistics, listGroupStatistics),
  }),
  unary(statisticsService.ListQueueStatistics, {
    deadlineMs: LOOKUP_MS,
    writes: false,
    needs: filtered,
    handle: atWidestView(statisticsService.ListQueueStatistics, listQueueStatistics),
  }),
  unary(statisticsService.GetHistory, {
    deadlineMs: LOOKUP_MS,
    writes: false,
    needs: toGetHistory,
    handle: atWidestView(statisticsService.GetHistory, getHistory),
  }),
  unary(statisticsService.GetTopicTraffic, {
    deadlineMs: LOOKUP_MS,
    writes: false,
    needs: ({ topic }) => [onTopic("describe", topic)],
    handle: atWidestView(statisticsService.GetTopicTraffic, getTopicTraffic),
  }),
  unary(statisticsService.GetLoad, {
    deadlineMs: LOOKUP_MS,
    writes: false,
    needs: describesCluster,
    handle: (edge, _, context) => clusterLoad(edge, context),
  }),
];

export const connectionMethods: readonly MethodRow[] = [
  unary(connectionService.ListConnections, {
    deadlineMs: LOOKUP_MS,
    writes: false,
    needs: describesCluster,
    handle: listConnections,
  }),
  unary(connectionService.CloseConnection, {
    deadlineMs: LOOKUP_MS,
    writes: true,
    needs: altersCluster,
    change: ({ id }) => ({ id: shortened(id) }),
    // The id alone would say nothing to a later reader, because the connection is gone.
    changed: ({
      connection: { protocol, address, user, clientId },
    }: {
      readonly connection: ConnectionDescription;
    }) => ({ protocol, address, user, clientId }),
    handle: closeConnection,
  }),
];

function toGetHistory(request: GetHistoryRequest, { queues }: Lookup, _: Caller, granted?: Permissions): Permission[] {
  if (request.subject === "topic") return [onTopic("describe", request.topic)];
  if (request.subject === "group") return [onGroup("describe", request.group)];
  if (request.subject === "kafkaGroup") return [onGroup("describe", request.kafkaGroup)];
  if (request.subject !== "queue") return [onCluster("describe")];
  const { topic, group } = request.queue;
  const found = queues.view.groupsOf(topic).find(({ name }) => name === group);
  return toSeeQueueHistory(found ?? { topic, name: group }, granted);
}
