import { whole } from "../../server/listener/grpc/method-rules.ts";
import { onCluster, onTopic, toListMoves } from "../../server/routing/needs.ts";
import { adminService, clusterService, operationsService } from "../../wire/services.ts";
import * as admin from "../admin-service.ts";
import { getClusterDescription, getMetadata, watchMetadata } from "../cluster-service.ts";
import { ADMIN_MS, LOOKUP_MS, type MethodRow, onlyFor, serverStream, unary } from "../method-row.ts";
import * as operations from "../operations/operations-service.ts";
import { planMoves } from "../operations/plan-moves.ts";
import * as store from "../operations/store-calls.ts";
import { altersCluster, describesCluster, filtered } from "../security/needs.ts";

/** A line of the audit log stays short. */
const AUDITED_MOVES_MAX = 10;

export const clusterMethods: readonly MethodRow[] = [
  unary(clusterService.GetMetadata, {
    deadlineMs: LOOKUP_MS,
    writes: false,
    needs: ({ topics }) => topics.map((name) => onTopic("describe", name)),
    handle: getMetadata,
  }),
  serverStream(clusterService.WatchMetadata, {
    needs: filtered,
    open: (edge, request, stream) => watchMetadata(edge, edge.metadataFeed, request, stream),
  }),
  unary(clusterService.DescribeCluster, {
    deadlineMs: LOOKUP_MS,
    writes: false,
    needs: describesCluster,
    handle: getClusterDescription,
  }),
];

export const adminMethods: readonly MethodRow[] = [
  unary(adminService.CreateTopic, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: ({ topic }) => [onTopic("create", topic?.name ?? "")],
    change: (request) => (request.validateOnly ? undefined : request),
    handle: admin.createTopic,
  }),
  unary(adminService.GetTopic, {
    deadlineMs: LOOKUP_MS,
    writes: false,
    needs: ({ name }) => [onTopic("describe", name)],
    handle: admin.getTopic,
  }),
  unary(adminService.ListTopics, {
    deadlineMs: LOOKUP_MS,
    writes: false,
    needs: filtered,
    isTunnelled: true,
    handle: admin.listTopics,
  }),
  unary(adminService.UpdateTopic, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: ({ topic }) => [onTopic("alter", topic?.name ?? "")],
    change: whole,
    handle: admin.updateTopic,
  }),
  unary(adminService.DeleteTopic, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: ({ name }) => [onTopic("delete", name)],
    change: whole,
    handle: admin.deleteTopic,
  }),
  unary(adminService.TransferLeader, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: altersCluster,
    change: whole,
    handle: admin.transferLeader,
  }),
  unary(adminService.TrimRecords, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: ({ topic }) => [onTopic("delete", topic)],
    change: whole,
    handle: admin.trimRecords,
  }),
  unary(adminService.RaiseFeatureLevel, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: altersCluster,
    change: whole,
    handle: admin.raiseFeatureLevel,
  }),
];

/** Brokers forward these requests through OperationsPeerService. */
export const operationsMethods: readonly MethodRow[] = onlyFor("clients", [
  unary(operationsService.SetBrokerState, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: altersCluster,
    change: whole,
    handle: operations.setBrokerState,
  }),
  unary(operationsService.GetBrokerState, {
    deadlineMs: ADMIN_MS,
    writes: false,
    needs: describesCluster,
    handle: operations.getBrokerState,
  }),
  // A plan to rebalance names the partitions of all topics.
  unary(operationsService.PlanMoves, {
    deadlineMs: ADMIN_MS,
    writes: false,
    needs: (request) => [
      request.goal === "replicaCount" ? onTopic("describe", request.replicaCount.topic) : onCluster("alter"),
    ],
    handle: planMoves,
  }),
  unary(operationsService.StartMoves, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: altersCluster,
    change: ({ moves, pin }) => ({ count: moves.length, first: moves.slice(0, AUDITED_MOVES_MAX), pin }),
    handle: operations.startMoves,
  }),
  unary(operationsService.ListMoves, {
    deadlineMs: ADMIN_MS,
    writes: false,
    needs: ({ topic }) => [toListMoves(topic)],
    handle: operations.listMoves,
  }),
  unary(operationsService.CancelMoves, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: altersCluster,
    change: whole,
    handle: operations.cancelMoves,
  }),
  unary(operationsService.ThrottleMoves, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: altersCluster,
    change: whole,
    handle: operations.throttleMoves,
  }),
  // It changes nothing, but shows the topics of other clusters.
  unary(operationsService.DescribeStore, {
    deadlineMs: ADMIN_MS,
    writes: false,
    needs: altersCluster,
    change: whole,
    handle: store.describeStore,
  }),
  unary(operationsService.TakeOverStore, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: altersCluster,
    change: whole,
    handle: store.takeOverStore,
  }),
  unary(operationsService.AttachTopic, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: altersCluster,
    change: whole,
    handle: store.attachTopic,
  }),
  unary(operationsService.StartVerification, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: altersCluster,
    change: whole,
    handle: async (edge, { nodeIds }, context) => ({ brokers: await edge.requestVerification(nodeIds, context) }),
  }),
]);
