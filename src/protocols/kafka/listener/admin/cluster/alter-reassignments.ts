/**
 * AlterPartitionReassignments. A reassignment is a pinned move, like that of `quire partition move`. Kafka's tools
 * expect that nothing else moves the partition.
 */
import { type NodeId, nodeId as toNodeId } from "../../../../../base/ids.ts";
import { limits } from "../../../../../base/limits.ts";
import { checkTopicName } from "../../../../../base/names.ts";
import type { TopicInfo } from "../../../../../core/cluster/view.ts";
import { audited } from "../../../../../server/routing/audited.ts";
import { awaitBrokers } from "../../../../../server/routing/await-brokers.ts";
import { newestTopic } from "../../../../../server/routing/newest-topic.ts";
import type { Routing } from "../../../../../server/routing/routing.ts";
import { updateTopic } from "../../../../../server/routing/topics.ts";
import { ErrorCode } from "../../../protocol/error-codes.ts";
import type {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
} from "../../../protocol/generated/alter-partition-reassignments.ts";
import type { KafkaCall, KafkaEdge } from "../../server/api.ts";
import { answerEach, checkCount, distinct, need, refuseRepeated } from "../admin-steps.ts";
import { byTopic, userPartition } from "../named-partitions.ts";
import { type Outcome, outcomeOf, refuse, SUCCESS } from "../refusal.ts";
import { topicOutcomeOf } from "../topics/topic-outcome.ts";

const AUDITED_MOVES_MAX = 10;

interface Reassignment {
  readonly topic: string;
  readonly partition: number;
  readonly cancels: boolean;
  readonly target: readonly NodeId[];
  /** Set by the first step that fails. Later steps skip the partition. */
  refusal?: Outcome;
}

interface Context {
  readonly routing: Routing;
  readonly call: KafkaCall;
  readonly mayResize: boolean;
}

export async function alterReassignments(
  { routing }: KafkaEdge,
  { topics, allowReplicationFactorChange }: AlterPartitionReassignmentsRequest,
  call: KafkaCall,
): Promise<AlterPartitionReassignmentsResponse> {
  const all = topics.flatMap(({ name, partitions }) =>
    partitions.map(
      ({ partitionIndex, replicas }): Reassignment => ({
        topic: name,
        partition: partitionIndex,
        cancels: replicas === null,
        target: replicas?.map(toNodeId) ?? [],
      }),
    ),
  );
  checkCount(all.length, "partitions");
  try {
    await need(call, "alter", "cluster");
  } catch (thrown) {
    return outcomeOf(thrown);
  }
  const context = { routing, call, mayResize: allowReplicationFactorChange };
  await answerEach(call, byTopic(all), ({ name, partitions }) =>
    attempt(partitions, () => alterTopic(context, name, partitions)),
  );
  return {
    // Clients look for the controller only if the whole request has this error.
    ...all.find(({ refusal }) => refusal?.errorCode === ErrorCode.NOT_CONTROLLER)?.refusal,
    allowReplicationFactorChange,
    responses: byTopic(
      all.map(({ topic, partition, refusal = SUCCESS }) => ({ topic, partitionIndex: partition, ...refusal })),
    ),
  };
}

/** Runs a step for those of the partitions that are not refused yet. Its error refuses all of them. */
async function attempt(
  items: readonly Reassignment[],
  step: (open: readonly Reassignment[]) => unknown,
): Promise<void> {
  const open = items.filter(({ refusal }) => refusal === undefined);
  try {
    if (open.length > 0) await step(open);
  } catch (thrown) {
    for (const item of open) item.refusal ??= topicOutcomeOf(thrown);
  }
}

async function alterTopic(context: Context, name: string, items: readonly Reassignment[]): Promise<void> {
  const { routing, call } = context;
  checkTopicName(name);
  const repeated = distinct(items, ({ partition }) => String(partition)).find(({ isRepeated }) => isRepeated);
  if (repeated !== undefined) refuseRepeated(`${name}/${repeated.item.partition}`);
  const topic = await newestTopic(routing, name, call);
  await answerEach(call, items, (item) => attempt([item], () => check(routing, item)));
  const cancellations = items.filter(({ cancels }) => cancels);
  const moves = items.filter(({ cancels }) => !cancels);
  const resized = moves.filter(({ target }) => target.length !== topic.replicas);
  await attempt(cancellations, (open) => cancel(context, topic, open));
  await attempt(resized, (open) => resize(context, topic, open));
  // After a resize, this step only pins the partitions.
  await attempt(moves, (open) => start(context, topic, open));
  // Tools elect the new preferred leaders next, possibly through another broker.
  const { topicId, version } = await newestTopic(routing, name, call);
  await awaitBrokers(routing, { topic: name, topicId, topicVersion: version }, call);
}

/** The controller checks the brokers too, but its refusal of one partition would fail all partitions of the topic. */
function check({ view }: Routing, item: Reassignment): void {
  const { topic, partition, target, cancels } = item;
  const { move, replicas } = userPartition(view, item);
  if (cancels && move === undefined) refuse("NO_REASSIGNMENT_IN_PROGRESS", `${topic}/${partition} is not moving`);
  if (cancels) return;
  if (target.length === 0 || target.length > limits.replicasPerPartition)
    refuse(
      "INVALID_REPLICA_ASSIGNMENT",
      `${target.length} brokers are named; name 1 to ${limits.replicasPerPartition}`,
    );
  if (new Set(target).size < target.length)
    refuse("INVALID_REPLICA_ASSIGNMENT", `the brokers are ${target.join(", ")}; name each once`);
  for (const nodeId of target) {
    const broker = view.broker(nodeId);
    if (
      broker === undefined ||
      (broker.state === "leaving" && replicas.every((replica) => replica.nodeId !== nodeId))
    ) {
      refuse("INVALID_REPLICA_ASSIGNMENT", `broker ${nodeId} is not in the cluster, or leaves it; name another`);
    }
  }
}

async function start(
  { routing, call }: Context,
  { topicId }: TopicInfo,
  items: readonly Reassignment[],
): Promise<void> {
  const moves = items.map(({ topic, partition, target }) => ({ topic, topicId, partition, target }));
  const object = { count: moves.length, first: moves.slice(0, AUDITED_MOVES_MAX), pin: true };
  await audited(call, object, () => routing.controllerCalls.startMoves({ moves, pin: true }, call));
}

async function resize(
  { routing, call, mayResize }: Context,
  { name, partitions, replicas: before }: TopicInfo,
  items: readonly Reassignment[],
): Promise<void> {
  const targets = [...items].sort((a, b) => a.partition - b.partition).map(({ target }) => target);
  const replicas = targets[0]?.length ?? before;
  if (!mayResize)
    refuse(
      "INVALID_REPLICATION_FACTOR",
      `topic ${name} has ${before} replicas, and the request forbids a change; name ${before} brokers`,
    );
  if (targets.length < partitions || targets.some(({ length }) => length !== replicas)) {
    const remedy = `name ${before} brokers, or ${replicas} for each of its ${partitions} partitions in one request`;
    refuse(
      "INVALID_REPLICATION_FACTOR",
      `all partitions of topic ${name} must have the same number of replicas; ${remedy}`,
    );
  }
  await need(call, "alter", "topic", name);
  await audited(call, { topic: { name, replicas } }, () => updateTopic(routing, name, { replicas, targets }, call));
}

async function cancel(
  { routing, call }: Context,
  { name: topic, assignments }: TopicInfo,
  items: readonly Reassignment[],
): Promise<void> {
  const ask = (partition: number | undefined) =>
    audited(call, { cancel: { topic, partition } }, () =>
      routing.controllerCalls.cancelMoves({ topic, partition }, call),
    );
  // Each request makes the controller survey all moves, so a whole topic takes only one.
  if (items.length > 1 && items.length === assignments.filter(({ move }) => move !== undefined).length)
    await ask(undefined);
  else for (const item of items) await attempt([item], () => ask(item.partition));
  const after = await newestTopic(routing, topic, call);
  const continuing = items.filter(({ partition }) => after.assignments[partition]?.move !== undefined);
  await attempt(continuing, () => refuse("REASSIGNMENT_IN_PROGRESS", CONTINUES));
}

const CONTINUES =
  "the move continues, because it is switching its voters, " +
  "changes the number of replicas or empties a leaving broker; reassign the partition instead";
