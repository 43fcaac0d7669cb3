import type { CallContext } from "../base/call-context.ts";
import type { ConnectionDescription } from "../base/connections/connection-description.ts";
import type { ConnectionQuery, SelectedConnections } from "../base/connections/connection-query.ts";
import { QuireError } from "../base/errors.ts";
import { type NodeId, type Offset, offset } from "../base/ids.ts";
import type { LoadSource } from "../base/load/load-source.ts";
import { ALL_KAFKA_COMPRESSIONS } from "../base/records/kafka-batch.ts";
import { Acks } from "../base/records/record-batch.ts";
import type { CopyRead, CopyReadResult, CopyWrite, CopyWriteResult } from "../core/broker/copies/copies-port.ts";
import type { FetchRequest } from "../core/broker/data-plane-port.ts";
import type { CommittedOffsetQuery, OffsetCommit } from "../core/broker/group-offsets/group-offsets-port.ts";
import type { AccessChange, AccessCommand } from "../core/cluster/access-info.ts";
import type {
  BrokerInfo,
  ProducerInfo,
  TopicChange,
  TopicInfo,
  TopicPartition,
  TopicRequest,
} from "../core/cluster/view.ts";
import type { FetchedRecords } from "../server/routing/fetched-batch.ts";
import type { GroupDescription, GroupPlace, GroupState } from "../server/routing/group-description.ts";
import type { PeerMessage, PeerRpc } from "../server/routing/peers/peer-call.ts";
import type { PartitionAppend, PlainRecord, WrittenRecords } from "../server/routing/plain-record.ts";
import type { RemoteBroker } from "../server/routing/remote-broker.ts";
import type {
  CommitResult,
  GroupOffset,
  GroupSelection,
  ListedOffset,
  OffsetQuery,
  TopicDescription,
  ViewVersions,
} from "../server/routing/request-types.ts";
import type { AppendRecordMessage, AppendResponse } from "../wire/generated/messages.ts";
import { connectionFrom } from "../wire/messages/connection-messages.ts";
import { clusterLoadFrom } from "../wire/messages/load-messages.ts";
import type { Init } from "../wire/messages/messages.ts";
import type { UnaryMethod } from "../wire/method.ts";
import {
  accessPeerService,
  adminService,
  clusterService,
  connectionService,
  copyService,
  fetchService,
  groupService,
  operationsPeerService,
  produceService,
  queuePeerService,
  statisticsService,
  transactionPeerService,
} from "../wire/services.ts";
import { fromStatus } from "../wire/status.ts";
import type { BrokerCalls } from "./broker-calls.ts";
import { connectionQueryMessage } from "./connections/connection-queries.ts";
import { groupDescriptionFrom, groupPlaceToken, stateFrom } from "./group-messages.ts";
import {
  commitOffsetsMessage,
  commitResultFrom,
  fetchOffsetsMessage,
  groupOffsetFrom,
  leaderFrom,
  listedOffsetFrom,
  positionMessage,
} from "./offset-messages.ts";
import { encodePageToken } from "./page-token.ts";
import { createTopicMessage, topicFrom, updateTopicMessage } from "./topic-messages.ts";

/** Sends requests to another broker through the public API. */
export class GrpcRemoteBroker implements RemoteBroker {
  readonly #calls: BrokerCalls;
  readonly #broker: BrokerInfo;
  readonly #context: CallContext;

  constructor(calls: BrokerCalls, broker: BrokerInfo, context: CallContext) {
    this.#calls = calls;
    this.#broker = broker;
    this.#context = context;
  }

  async createTopic(request: TopicRequest): Promise<TopicDescription> {
    return topicFrom((await this.#call(adminService.CreateTopic, createTopicMessage(request))).topic);
  }

  async updateTopic(name: string, change: TopicChange): Promise<TopicDescription> {
    return topicFrom((await this.#call(adminService.UpdateTopic, updateTopicMessage(name, change))).topic);
  }

  async deleteTopic(name: string): Promise<void> {
    await this.#call(adminService.DeleteTopic, { name });
  }

  async transferLeader({ topic, partition }: TopicPartition, to: NodeId): Promise<void> {
    await this.#call(adminService.TransferLeader, { topic, partition, nodeId: to });
  }

  async trim({ topic, partition }: TopicPartition, before: Offset): Promise<Offset> {
    return offset(
      (await this.#call(adminService.TrimRecords, { topic, partition, beforeOffset: before })).logStartOffset,
    );
  }

  async raiseFeatureLevel(): Promise<number> {
    return (await this.#call(adminService.RaiseFeatureLevel, {})).featureLevel;
  }

  async topics(names: readonly string[]): Promise<readonly Pick<TopicInfo, "name" | "topicId" | "partitions">[]> {
    const { metadata } = await this.#call(clusterService.GetMetadata, { topics: names });
    return (
      metadata?.topics.map(({ name, topicId, partitions }) => ({ name, topicId, partitions: partitions.length })) ?? []
    );
  }

  async append({
    topic,
    topicId,
    partition,
    routedBy,
    records,
    acks,
    batch,
    isTransactional,
  }: PartitionAppend): Promise<WrittenRecords> {
    const { producerId, producerEpoch, baseSequence } = batch;
    const request = {
      topic,
      topicId,
      partition,
      routedBy,
      records: records.map(withoutDefaultOptions),
      acks: Acks[acks],
      producerId,
      producerEpoch,
      baseSequence,
      byPartition: true,
    };
    if (isTransactional !== true) return writtenFrom(await this.#call(produceService.Append, request), records.length);
    const response = await this.#call(produceService.Append, { ...request, transactional: true });
    return { ...writtenFrom(response, records.length), participant: response.participant };
  }

  async ask(rpc: PeerRpc, request: PeerMessage): Promise<unknown> {
    const methods = {
      operations: operationsPeerService.Operate,
      queues: queuePeerService.Ask,
      transactions: transactionPeerService.AskTransactions,
    };
    return JSON.parse(
      (
        await this.#call<{ readonly json: string }, { readonly json: string }>(methods[rpc], {
          json: JSON.stringify(request),
        })
      ).json,
    );
  }

  async changeAccess(command: AccessCommand): Promise<AccessChange> {
    return JSON.parse((await this.#call(accessPeerService.ChangeAccess, { json: JSON.stringify(command) })).json);
  }

  async newestAccessVersion(): Promise<number> {
    return (await this.#call(accessPeerService.GetAccessVersion, {})).version;
  }

  async awaitVersions(versions: ViewVersions): Promise<void> {
    await this.#call(operationsPeerService.AwaitVersions, versions);
  }

  async listConnections(query: ConnectionQuery): Promise<SelectedConnections> {
    const { connections, nextPageToken, total } = await this.#call(
      connectionService.ListConnections,
      connectionQueryMessage(query),
    );
    return { connections: connections.map(connectionFrom), hasMore: nextPageToken !== "", total };
  }

  async closeConnection(id: string): Promise<ConnectionDescription> {
    return connectionFrom((await this.#call(connectionService.CloseConnection, { id })).connection);
  }

  async getLoad(): Promise<readonly LoadSource[]> {
    return clusterLoadFrom(await this.#call(statisticsService.GetLoad, {})).sources;
  }

  initProducer(name: string): Promise<ProducerInfo> {
    return this.#call(produceService.InitProducer, { name });
  }

  reserveProducerIds(count: number): Promise<ProducerInfo> {
    return this.#call(produceService.InitProducer, { count });
  }

  async fetch({
    topic,
    partition,
    offset: from,
    bytesMax,
    bytesMin,
    waitMsMax,
    uncommitted,
    kafkaCompressions = ALL_KAFKA_COMPRESSIONS,
    filter,
    rack,
  }: FetchRequest): Promise<FetchedRecords> {
    const request = {
      ...(rack !== undefined && { rack }),
      topic,
      partition,
      offset: from,
      maxBytes: bytesMax,
      minBytes: bytesMin,
      maxWaitMs: waitMsMax,
      uncommitted,
      kafkaCompressions,
    };
    const { batches, highWatermark, logStartOffset, nextOffset, leader } = await this.#call(
      fetchService.Fetch,
      filter === undefined ? request : { ...request, filter: filter.filter },
    );
    return {
      batches,
      readableOffset: offset(highWatermark),
      logStartOffset: offset(logStartOffset),
      nextOffset: offset(nextOffset),
      leader: leaderFrom(leader),
    };
  }

  readCopy(request: CopyRead): Promise<CopyReadResult> {
    return this.#call(copyService.ReadCopy, request);
  }

  writeCopy(request: CopyWrite): Promise<CopyWriteResult> {
    return this.#call(copyService.WriteCopy, request);
  }

  async listOffsets(queries: readonly OffsetQuery[]): Promise<readonly (ListedOffset | QuireError)[]> {
    const messages = queries.map(({ topic, partition, position, uncommitted = false }) => ({
      topic,
      partition,
      position: positionMessage(position),
      uncommitted,
    }));
    return (await this.#call(fetchService.ListOffsets, { queries: messages })).answers.map(listedOffsetFrom);
  }

  async commitOffsets(commits: readonly OffsetCommit[]): Promise<readonly (CommitResult | QuireError)[]> {
    return (await this.#call(groupService.CommitOffsets, commitOffsetsMessage(commits))).answers.map(commitResultFrom);
  }

  async committedOffsets(queries: readonly CommittedOffsetQuery[]): Promise<readonly (GroupOffset | QuireError)[]> {
    return (await this.#call(groupService.FetchOffsets, fetchOffsetsMessage(queries))).answers.map(groupOffsetFrom);
  }

  async groupStates({ prefix, after, countMax }: GroupSelection): Promise<ReadonlyMap<string, GroupState>> {
    const request = {
      namePrefix: prefix,
      pageSize: countMax,
      pageToken: after === undefined ? "" : encodePageToken({ after, prefix }),
    };
    const { groups } = await this.#call(groupService.ListGroups, request);
    const own = groups.filter(({ coordinatorNodeId }) => coordinatorNodeId === this.#broker.nodeId);
    return new Map(
      own.flatMap(({ name, state: code }) => {
        const state = stateFrom(code);
        return state === undefined ? [] : [[name, state]];
      }),
    );
  }

  async deleteGroup(name: string): Promise<void> {
    await this.#call(groupService.DeleteGroup, { group: name });
  }

  async describeGroup(name: string, after: GroupPlace): Promise<GroupDescription> {
    return groupDescriptionFrom(
      await this.#call(groupService.DescribeGroup, { group: name, pageToken: groupPlaceToken(after) }),
    );
  }

  #call<Request, Response>(method: UnaryMethod<Request, Response>, request: Init<Request>): Promise<Response> {
    return this.#calls.call(this.#broker, this.#context, method, request);
  }
}

/**
 * The generated encoder also writes zeros and empty texts. They could make the forwarded request exceed the size limit
 * that the client's request has met.
 */
function withoutDefaultOptions(record: PlainRecord): Init<AppendRecordMessage> {
  if (record.job == null) return record;
  return {
    ...record,
    job: Object.fromEntries(Object.entries(record.job).filter(([, value]) => value !== 0 && value !== "")),
  };
}

/**
 * Converts the response to an `Append` whose records all belong to one partition.
 *
 * @throws QuireError the reason why the records were not written, or may not have been written
 */
function writtenFrom({ parts: [part] }: AppendResponse, count: number): WrittenRecords {
  if (part?.error) throw fromStatus(part.error);
  if (part?.recordCount === count)
    return { baseOffset: offset(part.baseOffset), replicasOnDisk: part.replicasOnDisk, duplicates: part.duplicates };
  throw new QuireError(
    "WRITE_OUTCOME_UNKNOWN",
    `the leader answered for ${part?.recordCount ?? 0} of ${count} records; the others may or may not be written`,
  );
}
