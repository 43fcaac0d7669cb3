/** ListTransactions and DescribeTransactions. Each broker answers for the coordinators that it leads. */
import { maySee } from "../../../../../base/call-context.ts";
import { QuireError } from "../../../../../base/errors.ts";
import { replicaSetId } from "../../../../../base/ids.ts";
import { runSliced } from "../../../../../base/scheduler/sliced.ts";
import { COORDINATOR_TOPIC, isInternalTopic } from "../../../../../base/topics/coordinator-topic.ts";
import { hasBegun, type TransactionalId } from "../../../../../core/broker/kafka-transactions/transactional-ids.ts";
import type { Routing } from "../../../../../server/routing/routing.ts";
import { ErrorCode } from "../../../protocol/error-codes.ts";
import type {
  DescribeTransactionsRequest,
  DescribeTransactionsResponse,
} from "../../../protocol/generated/describe-transactions.ts";
import type {
  ListTransactionsRequest,
  ListTransactionsResponse,
} from "../../../protocol/generated/list-transactions.ts";
import { checkPattern, TopicPatterns } from "../../consumer-groups/topic-patterns.ts";
import type { KafkaCall, KafkaEdge } from "../../server/api.ts";
import { toErrorCode } from "../../server/to-error-code.ts";
import { transactionCoordinatorOf } from "../../transactions/transaction-coordinator.ts";
import { answerEach, checkCount, need } from "../admin-steps.ts";
import { byTopic } from "../named-partitions.ts";

/** Kafka's states. The last two never occur here, but a filter may name them. */
const STATES = [
  "Empty",
  "Ongoing",
  "PrepareCommit",
  "PrepareAbort",
  "CompleteCommit",
  "CompleteAbort",
  "PrepareEpochFence",
  "Dead",
] as const;

function stateOf(id: TransactionalId): (typeof STATES)[number] {
  const { transaction, followsEnd, hasCommitted } = id;
  if (transaction?.isCommitted !== undefined) return transaction.isCommitted ? "PrepareCommit" : "PrepareAbort";
  if (transaction !== undefined) return "Ongoing";
  if (!hasBegun(id) && !followsEnd) return "Empty";
  return hasCommitted ? "CompleteCommit" : "CompleteAbort";
}

const summaryOf = (id: TransactionalId) => ({
  transactionalId: id.transactionalId,
  producerId: id.producerId,
  transactionState: stateOf(id),
});

export async function listTransactions(
  { routing }: KafkaEdge,
  request: ListTransactionsRequest,
  call: KafkaCall,
): Promise<ListTransactionsResponse> {
  const { durationFilter, transactionalIdPattern: pattern } = request;
  if (pattern && checkPattern(pattern) !== undefined) return { errorCode: ErrorCode.INVALID_REGULAR_EXPRESSION };
  const ids = await ownIds(routing);
  // Clients repeat the request after no other error.
  if (ids === undefined) return { errorCode: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS };
  const states = new Set(request.stateFilters);
  const producerIds = new Set(request.producerIdFilters);
  const nowMs = routing.time.now().earliestMs;
  const selected = ids
    .filter(
      (id) =>
        (states.size === 0 || states.has(stateOf(id))) && (producerIds.size === 0 || producerIds.has(id.producerId)),
    )
    .filter(
      ({ transaction }) =>
        durationFilter < 0 || (transaction !== undefined && Math.max(0, nowMs - transaction.sinceMs) >= durationFilter),
    )
    .filter(
      ({ transactionalId: name }) =>
        call.permissions?.allows({ operation: "describe", resource: "producer", name }) !== false,
    )
    .map(summaryOf);
  const names = selected.map(({ transactionalId }) => ({ name: transactionalId }));
  const matching = pattern
    ? new Set(await runSliced(routing.scheduler.background("statistics"), new TopicPatterns().match(pattern, names)))
    : undefined;
  return {
    unknownStateFilters: [...states].filter((state) => STATES.every((known) => known !== state)),
    transactionStates: selected.filter(({ transactionalId }) => matching?.has(transactionalId) !== false),
  };
}

/**
 * Returns undefined while a coordinator has no leader that serves, because the lists of all brokers together would lack
 * its ids.
 */
async function ownIds({ view, transactions }: Routing): Promise<TransactionalId[] | undefined> {
  const own =
    view
      .topic(COORDINATOR_TOPIC)
      ?.assignments.filter((each) => (view.leader(each.replicaSetId)?.nodeId ?? view.self) === view.self) ?? [];
  try {
    const tables = await Promise.all(
      own.map(
        async ({ partition }) =>
          await transactions.kafkaCoordinator({ topic: COORDINATOR_TOPIC, partition }).confirmedIds(),
      ),
    );
    return tables.flatMap((ids) => [...ids.values()]);
  } catch (thrown) {
    if (thrown instanceof QuireError) return undefined;
    throw thrown;
  }
}

export async function describeTransactions(
  { routing }: KafkaEdge,
  { transactionalIds }: DescribeTransactionsRequest,
  call: KafkaCall,
): Promise<DescribeTransactionsResponse> {
  checkCount(transactionalIds.length, "transactional ids");
  /** Each coordinator confirms its leadership once for a request. */
  const tables: Promise<ReadonlyMap<string, TransactionalId>>[] = [];
  const transactionStates = await answerEach(call, [...new Set(transactionalIds)], async (transactionalId) => {
    try {
      await need(call, "describe", "producer", transactionalId);
      const at = await transactionCoordinatorOf(routing, transactionalId, call);
      tables[at.partition] ??= routing.transactions.kafkaCoordinator(at).confirmedIds();
      const id = (await tables[at.partition])?.get(transactionalId);
      return id === undefined
        ? { transactionalId, errorCode: ErrorCode.TRANSACTIONAL_ID_NOT_FOUND }
        : describe(routing, id, call);
    } catch (thrown) {
      const errorCode = toErrorCode(thrown, "producer");
      // Java's client gives up after COORDINATOR_NOT_AVAILABLE.
      return {
        transactionalId,
        errorCode: errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE ? ErrorCode.NOT_COORDINATOR : errorCode,
      };
    }
  });
  return { transactionStates };
}

function describe({ view }: Routing, id: TransactionalId, call: KafkaCall) {
  const participants =
    id.transaction?.participants.flatMap((participant) => view.partitionOf(replicaSetId(participant)) ?? []) ?? [];
  const topics = byTopic(
    participants.map(({ topic, partition }) => ({ topic: topic.name, index: partition.partition })),
  )
    .filter(({ name }) => !isInternalTopic(name) && maySee(call, "topic", name))
    .map(({ name, partitions }) => ({ topic: name, partitions: partitions.map(({ index }) => index) }));
  return {
    ...summaryOf(id),
    producerEpoch: id.producerEpoch,
    transactionTimeoutMs: id.timeoutMs,
    transactionStartTimeMs: id.transaction?.sinceMs ?? -1,
    topics,
  };
}
