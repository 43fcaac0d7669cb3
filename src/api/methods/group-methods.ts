import { whole } from "../../server/listener/grpc/method-rules.ts";
import { asProducer, onGroup, onQueue, onTopic } from "../../server/routing/needs.ts";
import { groupService, transactionService } from "../../wire/services.ts";
import { queuesOf } from "../await-named-ids.ts";
import { ConsumeStream } from "../consume/consume-stream.ts";
import { describeGroup } from "../describe-group.ts";
import { deleteGroup, listGroups, resetOffsets } from "../group-admin.ts";
import { commitOffsets, fetchOffsets } from "../group-offsets.ts";
import { JoinStream } from "../join-stream.ts";
import { endWithMetadata } from "../lost-metadata.ts";
import { ADMIN_MS, APPEND_MS, bidiStream, LOOKUP_MS, type MethodRow, unary } from "../method-row.ts";
import { anyUser, describesCluster, filtered, toEnter, toProgress } from "../security/needs.ts";
import { ofRecords, writeOf } from "../security/usage.ts";
import { edgeOfStream } from "../server-edge.ts";
import { EndStream } from "../transactions/end-stream.ts";
import { transact } from "../transactions/transact.ts";
import * as transactions from "../transactions/transaction-service.ts";

export const groupMethods: readonly MethodRow[] = [
  bidiStream(groupService.Consume, {
    steps: { open: toEnter, processed: "follows", released: "follows", leave: "follows" },
    open(edge, stream) {
      endWithMetadata(edge.view, stream);
      new ConsumeStream({ edge, memory: edge.subscribeMemory, decoded: edge.decodedBatches }, stream);
    },
  }),
  bidiStream(groupService.Join, {
    steps: { enter: toEnter, heartbeat: "follows", holding: "follows", leave: "follows" },
    isTunnelled: true,
    open: (edge, stream) => new JoinStream(edge, edge.startOffsets, stream),
  }),
  unary(groupService.CommitOffsets, {
    deadlineMs: APPEND_MS,
    writes: true,
    needs: ({ group, commits }) => [onGroup("read", group), ...commits.map(({ topic }) => onTopic("read", topic))],
    handle: commitOffsets,
  }),
  // A request from the owner of a partition also stores the owner's generation. It still counts as a read, because it
  // can be repeated without harm.
  unary(groupService.FetchOffsets, {
    deadlineMs: APPEND_MS,
    writes: false,
    // The request of a member stores its generation, which fences the former owner of the partition.
    needs: ({ group, memberId, fetches }) =>
      fetches.flatMap(({ topic }) => onQueue(memberId === "" ? "describe" : "read", { topic, group })),
    handle: fetchOffsets,
  }),
  unary(groupService.ListGroups, { deadlineMs: LOOKUP_MS, writes: false, needs: filtered, handle: listGroups }),
  unary(groupService.DescribeGroup, {
    deadlineMs: ADMIN_MS,
    writes: false,
    needs: ({ group, kafkaGroup }) => [onGroup("describe", kafkaGroup ?? group)],
    handle: describeGroup,
  }),
  unary(groupService.ResetOffsets, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: ({ group, kafkaGroup, topics }) => [
      onGroup("read", kafkaGroup ?? group),
      ...topics.map(({ topic }) => onTopic("read", topic)),
    ],
    change: (request) =>
      request.validateOnly
        ? undefined
        : { ...request, topics: request.topics.map(({ kafkaMetadata: _, ...topic }) => topic) },
    handle: resetOffsets,
  }),
  unary(groupService.DeleteGroup, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: ({ group, kafkaGroup }) => [onGroup("delete", kafkaGroup ?? group)],
    change: whole,
    handle: deleteGroup,
  }),
];

export const transactionMethods: readonly MethodRow[] = [
  unary(transactionService.Transact, {
    deadlineMs: APPEND_MS,
    writes: true,
    needs: ({ topics, progress }, lookup) => [
      ...topics.map(({ topic }) => onTopic("write", topic)),
      ...toProgress(progress, lookup),
    ],
    usage: { request: ({ topics }) => writeOf(ofRecords(topics.flatMap(({ records }) => records))) },
    ids: ({ progress }) => ({ queues: queuesOf(progress) }),
    contentPath: [1, 3, 2], // topics.records.value
    handle: (edge, request, context) => transact(edge, edge.wholeTransactions, request, context),
  }),
  unary(transactionService.RegisterProducer, {
    deadlineMs: APPEND_MS,
    writes: false,
    needs: ({ namedProducerId }, lookup) => asProducer(lookup, namedProducerId),
    ids: ({ namedProducerId }) => ({ producers: [namedProducerId] }),
    handle: (edge, request, context) =>
      transactions.registerProducer(edge, { ids: edge.producerIds, rate: edge.producerIdRate }, request, context),
  }),
  unary(transactionService.AddProgress, {
    deadlineMs: APPEND_MS,
    writes: true,
    needs: ({ progress }, lookup) => toProgress(progress, lookup),
    isExempt: true,
    ids: ({ producerId, progress }) => ({ producers: [producerId], queues: queuesOf(progress) }),
    handle: transactions.addProgress,
  }),
  // The coordinator lets only the user who registered a producer end its transactions, and users who may alter the
  // cluster. Only they name no participants.
  unary(transactionService.EndTransaction, {
    deadlineMs: APPEND_MS,
    writes: true,
    needs: anyUser,
    change: (request) => (request.commit || request.participants.length > 0 ? undefined : request),
    isExempt: true,
    handle: transactions.endTransaction,
  }),
  bidiStream(transactionService.EndTransactions, {
    steps: { correlationId: "follows", request: anyUser, abortAfterStream: "follows", clientLost: "follows" },
    isTunnelled: true,
    open: (edge, stream) =>
      new EndStream(edgeOfStream(edge, stream), stream, { isTunnelled: edge.tunnelEdge !== undefined }),
  }),
  unary(transactionService.ListTransactions, {
    deadlineMs: LOOKUP_MS,
    writes: false,
    needs: describesCluster,
    handle: transactions.listTransactions,
  }),
];
