import type { CallContext } from "../../base/call-context.ts";
import type { ConnectionDescription } from "../../base/connections/connection-description.ts";
import type { ConnectionQuery, SelectedConnections } from "../../base/connections/connection-query.ts";
import type { QuireError } from "../../base/errors.ts";
import type { NodeId, Offset } from "../../base/ids.ts";
import type { LoadSource } from "../../base/load/load-source.ts";
import type { CopyRead, CopyReadResult, CopyWrite, CopyWriteResult } from "../../core/broker/copies/copies-port.ts";
import type { FetchRequest } from "../../core/broker/data-plane-port.ts";
import type { CommittedOffsetQuery, OffsetCommit } from "../../core/broker/group-offsets/group-offsets-port.ts";
import type { AccessChange, AccessCommand } from "../../core/cluster/access-info.ts";
import type {
  BrokerInfo,
  ClusterView,
  ProducerInfo,
  TopicChange,
  TopicInfo,
  TopicPartition,
  TopicRequest,
} from "../../core/cluster/view.ts";
import type { FetchedRecords } from "./fetched-batch.ts";
import type { GroupDescription, GroupPlace, GroupState } from "./group-description.ts";
import type { PeerMessage, PeerRpc } from "./peers/peer-call.ts";
import type { PartitionAppend, WrittenRecords } from "./plain-record.ts";
import type {
  CommitResult,
  GroupOffset,
  GroupSelection,
  ListedOffset,
  OffsetQuery,
  TopicDescription,
  ViewVersions,
} from "./request-types.ts";

/**
 * Sends requests to another broker on behalf of one call. Each request has the deadline, the abort signal and the
 * caller of this call. The other broker answers a request or refuses it, and never forwards it again.
 *
 * Every method throws the refusal of that broker as a `QuireError`, or a `NoAnswerError` if no answer came.
 */
export interface RemoteBroker {
  createTopic(request: TopicRequest): Promise<TopicDescription>;
  updateTopic(name: string, change: TopicChange): Promise<TopicDescription>;
  deleteTopic(name: string): Promise<void>;
  transferLeader(at: TopicPartition, to: NodeId): Promise<void>;
  /** Returns the new log start offset. */
  trim(at: TopicPartition, before: Offset): Promise<Offset>;
  /** Returns the new feature level. */
  raiseFeatureLevel(): Promise<number>;
  /** Returns the named topics that exist in the cluster view of the other broker. */
  topics(names: readonly string[]): Promise<readonly Pick<TopicInfo, "name" | "topicId" | "partitions">[]>;

  append(append: PartitionAppend): Promise<WrittenRecords>;
  initProducer(name: string): Promise<ProducerInfo>;
  reserveProducerIds(count: number): Promise<ProducerInfo>;
  fetch(request: FetchRequest): Promise<FetchedRecords>;
  readCopy(request: CopyRead): Promise<CopyReadResult>;
  writeCopy(request: CopyWrite): Promise<CopyWriteResult>;
  /** Returns one outcome for each query, in the same order. Takes at most `limits.offsetsPerRequest` queries. */
  listOffsets(queries: readonly OffsetQuery[]): Promise<readonly (ListedOffset | QuireError)[]>;

  /**
   * Returns one outcome for each commit, in the same order. Takes at most `limits.offsetsPerRequest` commits, all of
   * one consumer group and member.
   */
  commitOffsets(commits: readonly OffsetCommit[]): Promise<readonly (CommitResult | QuireError)[]>;
  /**
   * Returns one outcome for each query, in the same order. Takes at most `limits.offsetsPerRequest` queries, all of one
   * consumer group and owner.
   */
  committedOffsets(queries: readonly CommittedOffsetQuery[]): Promise<readonly (GroupOffset | QuireError)[]>;
  /** Returns the states of the selected groups that the other broker coordinates, by group name. */
  groupStates(selection: GroupSelection): Promise<ReadonlyMap<string, GroupState>>;
  deleteGroup(name: string): Promise<void>;
  /** Returns the part of a group's description that follows `after`. */
  describeGroup(name: string, after: GroupPlace): Promise<GroupDescription>;

  /** Sends a request of `Peers`. A new request needs a row there, and no method here. */
  ask(rpc: PeerRpc, request: PeerMessage): Promise<unknown>;

  /** These two are the requests of `AccessAdmin`. */
  changeAccess(command: AccessCommand): Promise<AccessChange>;
  newestAccessVersion(): Promise<number>;

  /** Resolves when the other broker has these versions, or has waited long enough. */
  awaitVersions(versions: ViewVersions): Promise<void>;

  /** These two concern the other broker's own clients. */
  listConnections(query: ConnectionQuery): Promise<SelectedConnections>;
  closeConnection(id: string): Promise<ConnectionDescription>;
  /** Returns the other broker's own busiest sources. */
  getLoad(): Promise<readonly LoadSource[]>;
}

/** Prepares requests to another broker on behalf of one call. Sends nothing yet. */
export type ConnectBroker = (broker: BrokerInfo, context: CallContext) => RemoteBroker;

/** Returns the broker with this id, or undefined if it is this broker or seems to be down. */
export function otherBroker(view: ClusterView, nodeId: NodeId | undefined): BrokerInfo | undefined {
  return nodeId === undefined || nodeId === view.self || !view.isAlive(nodeId) ? undefined : view.broker(nodeId);
}
