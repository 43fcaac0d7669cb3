import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import { queueSubscription } from "../../../../base/connections/subscription-log.ts";
import { queueLimits } from "../../../../base/limits.ts";
import { usesAppendTime } from "../../../../base/topics/topic-settings.ts";
import type { LeaseDelivery, Receipt } from "../../../../core/broker/queues/queues-port.ts";
import { answerReceipt } from "../../../../core/broker/queues/receipts/answer-receipt.ts";
import { termOfLease } from "../../../../core/broker/queues/state/lease-id.ts";
import type { QueueGroupInfo } from "../../../../core/cluster/queue-info.ts";
import type { TopicInfo } from "../../../../core/cluster/view.ts";
import { toTouchCompanionGroup } from "../../../../server/routing/owner-permissions.ts";
import { shareSettingsOf } from "../../../../server/routing/queues/share-settings.ts";
import type {
  AcknowledgementBatch,
  ShareAcknowledgeRequest,
  ShareAcknowledgeResponse,
} from "../../protocol/generated/share-acknowledge.ts";
import type { ShareFetchRequest, ShareFetchResponse } from "../../protocol/generated/share-fetch.ts";
import { checkCount } from "../admin/admin-steps.ts";
import { type Outcome, refuse, SUCCESS } from "../admin/refusal.ts";
import type { KafkaCall, KafkaEdge } from "../server/api.ts";
import { acknowledge, returnRecords } from "./acknowledge.ts";
import { acquire, type Source } from "./acquire.ts";
import { acquiredRecordsOf } from "./acquired-records.ts";
import { partitionOutcome, ShareAnswers } from "./share-answers.ts";
import { checkGroup, needJobs, queueGroupOf, workerOf } from "./share-group.ts";
import {
  CLOSE,
  keyOfPartition,
  OPEN,
  type SessionOwner,
  type SharePartition,
  type ShareSession,
  ShareSessions,
} from "./share-sessions.ts";

/** A waiting fetch does not notice that a partition has moved. */
const WAIT_MS_MAX = 5_000;
/** The wait of a fetch that reports an error. Clients fetch again without a pause. */
const REFUSED_WAIT_MS = 100;

interface Named extends SharePartition {
  readonly batches: readonly AcknowledgementBatch[];
}

/** One request. */
interface Exchange {
  readonly session: ShareSession;
  readonly call: KafkaCall;
  readonly lockMs: number;
  readonly answers: ShareAnswers;
  /** By topic id, so that a refusal is audited once. */
  readonly groups: Map<string, Promise<QueueGroupInfo>>;
}

/** Answers ShareFetch and ShareAcknowledge. Both throw the errors of the whole request. */
export class ShareFetchHandler {
  readonly #edge: KafkaEdge;
  readonly #sessions: ShareSessions;

  constructor(edge: KafkaEdge) {
    this.#edge = edge;
    this.#sessions = new ShareSessions((session) => void returnRecords(edge.routing, session, "disconnected"));
  }

  async fetch(request: ShareFetchRequest, call: KafkaCall): Promise<ShareFetchResponse> {
    const { shareSessionEpoch: epoch, isRenewAck } = request;
    const owner = await this.#ownerOf(request, call);
    const named = namedIn(request);
    if (epoch === OPEN && named.some(({ batches }) => batches.length > 0))
      refuse("INVALID_REQUEST", "the request that opens a session has acknowledgements; send them with the next one");
    const session = epoch === OPEN ? this.#sessions.open(owner, call.signal) : this.#sessions.advance(owner, epoch);
    const forgotten = request.forgottenTopicsData.flatMap(({ topicId, partitions }) =>
      partitions.map((partition) => ({ topicId, partition })),
    );
    this.#sessions.change(session, { added: named, forgotten });
    const exchange = this.#begin(session, call);
    const acknowledged = named.map(async (at) => {
      const { errorCode, errorMessage } = await this.#acknowledge(exchange, at, isRenewAck);
      exchange.answers.add(at, { acknowledgeErrorCode: errorCode, acknowledgeErrorMessage: errorMessage });
    });
    const wantsRecords = epoch !== CLOSE && !isRenewAck && request.maxRecords > 0 && session.partitions.size > 0;
    // Acknowledgements and new locks share a replication round.
    await Promise.all([...acknowledged, wantsRecords && this.#fill(exchange, request)]);
    return await this.#end(exchange, epoch);
  }

  async acknowledge(request: ShareAcknowledgeRequest, call: KafkaCall): Promise<ShareAcknowledgeResponse> {
    const owner = await this.#ownerOf(request, call);
    const named = namedIn(request);
    const exchange = this.#begin(this.#sessions.advance(owner, request.shareSessionEpoch), call);
    await Promise.all(
      named.map(async (at) => exchange.answers.add(at, await this.#acknowledge(exchange, at, request.isRenewAck))),
    );
    return await this.#end(exchange, request.shareSessionEpoch);
  }

  async #ownerOf({ groupId, memberId }: ShareAcknowledgeRequest, call: KafkaCall): Promise<SessionOwner> {
    const name = groupId ?? "";
    await checkGroup(this.#edge.routing, name, "read", call);
    return { name, worker: workerOf(memberId, call) };
  }

  #begin(session: ShareSession, call: KafkaCall): Exchange {
    return {
      session,
      call,
      lockMs: shareSettingsOf(this.#edge.routing, session.name).lockMs,
      answers: new ShareAnswers(),
      groups: new Map(),
    };
  }

  async #end({ session, lockMs, answers }: Exchange, epoch: number): Promise<ShareFetchResponse> {
    if (epoch === CLOSE) await returnRecords(this.#edge.routing, session, "closed");
    return { acquisitionLockTimeoutMs: lockMs, ...answers.toResponse(this.#edge, this.#topicsById) };
  }

  async #acknowledge(exchange: Exchange, { topicId, partition, batches }: Named, mayRenew: boolean): Promise<Outcome> {
    if (batches.length === 0) return SUCCESS;
    try {
      const { id } = await this.#groupOf(exchange, topicId);
      await acknowledge(this.#edge.routing.queues.dispatcher(id, partition), batches, {
        worker: exchange.session.worker,
        lockMs: exchange.lockMs,
        mayRenew,
      });
      return SUCCESS;
    } catch (thrown) {
      return partitionOutcome(thrown);
    }
  }

  async #fill(exchange: Exchange, { maxRecords, maxBytes, maxWaitMs }: ShareFetchRequest): Promise<void> {
    const { session, call, lockMs } = exchange;
    const sources = await this.#sourcesOf(exchange);
    const isRefused = sumOf(sources, ({ partitions }) => partitions.length) < session.partitions.size;
    const fitting = Math.min(maxBytes, call.perSecond("bytesOutPerSecond")) / session.bytesPerRecord;
    const countMax = Math.max(
      1,
      Math.floor(Math.min(maxRecords, queueLimits.jobsAtOnce, call.perSecond("recordsOutPerSecond"), fitting)),
    );
    const waitMs = Math.min(maxWaitMs, isRefused ? REFUSED_WAIT_MS : WAIT_MS_MAX);
    const acquired = await acquire(
      this.#edge.routing,
      sources,
      { worker: session.worker, countMax, leaseMs: lockMs, waitMs },
      call,
    );
    if (acquired === undefined) return;
    const { source, leases } = acquired;
    if (this.#sessions.isOpen(session) && mayStillRead(call, source.queue.info))
      deliver(exchange, source, leases, this.#topicsById.get(source.topicId));
    else
      for (const lease of leases)
        giveUp(source, lease, { outcome: "release", offsets: lease.offsets.toSorted((a, b) => a - b) });
  }

  /**
   * Returns the session's partitions that can be read, with the topics in the order of their turns. Answers the others
   * with their errors.
   */
  async #sourcesOf(exchange: Exchange): Promise<Source[]> {
    const { queues } = this.#edge.routing;
    const { session, answers } = exchange;
    const byTopic = new Map<string, Source>();
    for (const { topicId, partition } of [...session.partitions.values()]) {
      try {
        const queue = byTopic.get(topicId)?.queue ?? queues.queue((await this.#groupOf(exchange, topicId)).id);
        queues.dispatcher(queue.info.id, partition);
        const source: Source = byTopic.getOrInsertComputed(topicId, () => ({ topicId, queue, partitions: [] }));
        source.partitions.push(partition);
      } catch (thrown) {
        answers.add({ topicId, partition }, partitionOutcome(thrown));
      }
    }
    const sources = [...byTopic.values()];
    const first = sources.findIndex(({ topicId }) => topicId === session.lastTopicId) + 1;
    return [...sources.slice(first), ...sources.slice(0, first)];
  }

  #groupOf({ session: { name }, call, groups }: Exchange, topicId: string): Promise<QueueGroupInfo> {
    const lookUp = async (): Promise<QueueGroupInfo> => {
      const topic =
        this.#topicsById.get(topicId)?.name ??
        refuse("UNKNOWN_TOPIC_ID", "this broker knows no topic with this id; refresh the metadata");
      await needJobs(call, "read", { topic, name });
      const group =
        queueGroupOf(this.#edge.routing, { topic, name }) ??
        refuse("NOT_LEADER_OR_FOLLOWER", "the group has not begun here; subscribe, and try again");
      call.subscriptions?.touch(queueSubscription(group));
      return group;
    };
    return groups.getOrInsertComputed(topicId, lookUp);
  }

  get #topicsById(): Pick<ReadonlyMap<string, TopicInfo>, "get"> {
    return { get: (topicId) => this.#edge.routing.view.topicWithId(topicId) };
  }
}

function namedIn({ topics }: ShareAcknowledgeRequest): Named[] {
  const named = topics.flatMap(({ topicId, partitions }) =>
    partitions.map(({ partitionIndex, acknowledgementBatches }) => ({
      topicId,
      partition: partitionIndex,
      batches: acknowledgementBatches,
    })),
  );
  checkCount(named.length, "partitions");
  if (new Set(named.map(keyOfPartition)).size < named.length)
    refuse("INVALID_REQUEST", "the request names a partition more than once; name it once");
  return named;
}

/** The connection may have closed during the wait, or a permission been withdrawn. */
const mayStillRead = ({ signal, permissions }: KafkaCall, { topic, name }: QueueGroupInfo): boolean =>
  !signal.aborted &&
  (permissions === undefined ||
    (permissions.allows({ operation: "read", resource: "topic", name: topic }) &&
      permissions.allows({ operation: "read", resource: "group", name }) &&
      toTouchCompanionGroup({ topic, name }).every((permission) => permissions.allows(permission))));

function deliver(
  { session, call, answers }: Exchange,
  source: Source,
  leases: readonly LeaseDelivery[],
  topic: TopicInfo | undefined,
): void {
  const { topicId } = source;
  let bytes = 0;
  for (const lease of leases) {
    const origin = { leaderEpoch: termOfLease(lease.leaseId), hasAppendTimes: usesAppendTime(topic?.settings) };
    const acquired = acquiredRecordsOf(lease, origin, (offset, error) =>
      giveUp(source, lease, { outcome: "deadLetter", offsets: [offset], error }),
    );
    answers.add({ topicId, partition: lease.partition }, acquired);
    bytes += acquired.records.length;
  }
  const records = sumOf(leases, ({ offsets }) => offsets.length);
  session.lastTopicId = topicId;
  session.bytesPerRecord = Math.max(1, bytes / records);
  call.charge({ bytesOutPerSecond: bytes, recordsOutPerSecond: records });
}

/** Settles records that the member does not get. If that fails, they return when their locks expire. */
function giveUp({ queue }: Source, { partition, leaseId }: LeaseDelivery, receipt: Omit<Receipt, "leaseId">): void {
  const dispatcher = queue.dispatchers.get(partition);
  if (dispatcher !== undefined) void answerReceipt(dispatcher, { ...receipt, leaseId }).catch(() => {});
}
