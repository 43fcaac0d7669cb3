import { describeDisk, isWritable } from "../../../base/cluster/disk-health.ts";
import { QuireError } from "../../../base/errors.ts";
import { indexPlus, type NodeId } from "../../../base/ids.ts";
import { partitionNotFound } from "../../../base/refusals.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import { isFit } from "../is-avoided.ts";
import type { StoredPartition } from "../metadata/partitions.ts";
import type { TopicPartition } from "../view.ts";
import type { ControllerOptions } from "./controller.ts";
import { ledElsewhere } from "./metadata-leader.ts";
import { topicOf } from "./topics-admin.ts";

/**
 * The maximum number of entries that the new leader may lack. The present leader admits no proposals during a transfer,
 * so producers have to wait until the new leader has caught up. For the same reason, the missing entries must still be
 * in the present leader's memory.
 */
const LAG_ENTRIES_MAX = 1_000;

/**
 * Moves the leadership of a partition to the broker `to`. Must be called on the partition's leader, which need not be
 * the controller. Other brokers refuse the request, unless `to` is already the leader.
 * @throws QuireError INVALID_NAME, TOPIC_NOT_FOUND, PARTITION_NOT_FOUND, INVALID_FIELD (the broker has no replica, or
 *   is drained), BROKER_UNREACHABLE, NOT_LEADER, LEADER_UNKNOWN, NOT_READY (for example, because the replica is too far
 *   behind)
 */
export async function transferLeader(
  { view, host }: Pick<ControllerOptions, "view" | "host">,
  at: TopicPartition,
  to: NodeId,
): Promise<void> {
  const { replicas, replicaSetId } = partitionOf(view, at);
  const name = `${at.topic}/${at.partition}`;
  if (!replicas.some((replica) => replica.nodeId === to)) {
    const description =
      `broker ${to} has no replica of ${name}; ` +
      `the replicas are on brokers ${replicas.map((replica) => replica.nodeId).join(", ")}`;
    throw new QuireError("INVALID_FIELD", description, {
      details: { nodeId: to },
      fields: [{ field: "node_id", description }],
    });
  }
  const own = host.get(replicaSetId);
  if (own?.role !== "leader") {
    if (view.leader(replicaSetId)?.nodeId === to) return;
    throw ledElsewhere(view, replicaSetId, name);
  }
  if (to === view.self) return;
  const state = view.broker(to)?.state;
  if (state !== undefined) {
    const description = `broker ${to} is ${state} and would hand over ${name} again at once; first run: quire broker resume ${to}`;
    throw new QuireError("INVALID_FIELD", description, {
      details: { nodeId: to },
      fields: [{ field: "node_id", description }],
    });
  }
  if (!view.isAlive(to))
    throw new QuireError("BROKER_UNREACHABLE", `broker ${to} is not connected; it cannot become the leader now`, {
      details: { nodeId: to },
    });
  const health = view.diskHealthOf(to);
  if (health !== "healthy" && (!isWritable(health) || view.diskHealthOf(view.self) === "healthy"))
    throw new QuireError("NOT_READY", `broker ${to} cannot lead ${name} now: ${describeDisk(to, health)}`, {
      details: { nodeId: to },
      retryAfterMs: 1_000,
    });
  if (view.linkHealthOf(to) !== "intact" && isFit(view, view.self))
    throw new QuireError("NOT_READY", `broker ${to} cannot lead ${name} now: its link to another broker is broken`, {
      details: { nodeId: to },
      retryAfterMs: 1_000,
    });
  await handOver(own, to, name);
}

function partitionOf(view: ControllerOptions["view"], at: TopicPartition): StoredPartition {
  const topic = topicOf(view, at.topic);
  const partition = topic.assignments[at.partition];
  if (partition === undefined) throw partitionNotFound(at.topic, at.partition, topic.partitions);
  return partition;
}

export interface Leader extends Pick<Replica, "configuration" | "matchOf" | "progressOf" | "transfer"> {
  readonly log: Pick<Replica["log"], "lastIndex" | "logStart" | "readCached">;
}

/**
 * Transfers the leadership from a replica of this broker to the replica of the broker `to`.
 * @throws QuireError NOT_READY if that replica cannot take over now
 */
export async function handOver(leader: Leader, to: NodeId, name: string): Promise<void> {
  const refuse = (why: string): QuireError =>
    new QuireError("NOT_READY", `broker ${to} cannot lead ${name} now: ${why}; try again later`, {
      details: { nodeId: to },
      retryAfterMs: 1_000,
    });
  const { configuration, log } = leader;
  const member = configuration.voters.find((voter) => voter.nodeId === to);
  if (member === undefined) throw refuse("its replica does not vote yet");
  // If the broker also has a learner, its disk was replaced, and the voter is the replica of the former disk. That
  // voter can never become the leader, even if its progress looks normal. During a transfer to that voter, the present
  // leader would admit no proposals until the timeout.
  if (configuration.learners.some(({ nodeId }) => nodeId === to))
    throw refuse("its disk was replaced, and its new replica does not vote yet");
  if (leader.progressOf(member.replicaId)?.isInDoubt === true)
    throw refuse("its log is in doubt after damage or a power loss, and is not repaired yet");
  const match = leader.matchOf(member.replicaId);
  if (match === undefined) throw refuse("the progress of its replica is unknown");
  const lag = log.lastIndex - match;
  if (lag > LAG_ENTRIES_MAX) throw refuse(`its replica is ${lag} entries behind; the limit is ${LAG_ENTRIES_MAX}`);
  const next = indexPlus(match, 1);
  const isInMemory = lag === 0 || (match >= log.logStart.index && log.readCached(next, next, 1) !== undefined);
  if (!isInMemory) throw refuse(`its replica is ${lag} entries behind, and the leader has them only on disk`);
  if (!(await leader.transfer(member.replicaId))) throw refuse("it did not take over within an election timeout");
}
