/** Errors that several parts of a broker throw, with the same message and details everywhere. */

import { QuireError } from "./errors.js";
import {
  APPEND_TIME_LEVEL,
  FILTERS_LEVEL,
  GROWTH_LEVEL,
  JOB_FEATURES_LEVEL,
  LARGE_RECORDS_LEVEL,
  OPERATIONS_LEVEL,
  QUEUES_LEVEL,
  RELAY_LEVEL,
  ROCKETMQ_LEVEL,
  SECURITY_LEVEL,
  TIERS_LEVEL,
  TRANSACTIONS_LEVEL,
} from "./feature-level.js";
import type { NodeId, Term } from "./ids.js";

export const topicNotFound = (topic: string): QuireError =>
  new QuireError(
    "TOPIC_NOT_FOUND",
    `there is no topic ${JSON.stringify(topic)}; create it first, or check the spelling`,
    { details: { topic } },
  );

/** `partitions` is the number of partitions that the topic has. */
export const partitionNotFound = (topic: string, partition: number, partitions: number): QuireError =>
  new QuireError(
    "PARTITION_NOT_FOUND",
    `topic ${topic} has no partition ${partition}; its partitions are 0 to ${partitions - 1}`,
    {
      details: { topic, partition, partitions },
    },
  );

/**
 * The error of a broker that has not replayed the cluster metadata yet, and therefore does not know whether a topic or
 * consumer group exists.
 */
export const metadataNotRead = (self: NodeId): QuireError =>
  new QuireError(
    "NOT_READY",
    `broker ${self} has not read the cluster metadata yet; try again in a moment, or ask another broker`,
    { retryAfterMs: 100 },
  );

/** The error of a broker that has not yet applied the newest change to a topic. */
export const metadataBehind = (self: NodeId, topic: string): QuireError =>
  new QuireError(
    "NOT_READY",
    `broker ${self} has not applied the newest change to topic ${topic} yet; ` +
      "try again in a moment, or ask another broker",
    {
      details: { topic },
      retryAfterMs: 100,
    },
  );

type Details = Readonly<Record<string, string | number>>;

/**
 * The error of a broker that is not the leader. The error contains the address of the leader, for a retry there. `name`
 * describes the partition or the cluster metadata.
 */
export const notLeader = (
  self: NodeId,
  name: string,
  leader: { readonly nodeId: NodeId; readonly address: string; readonly term: Term },
  { details, cause }: { readonly details?: Details; readonly cause?: unknown } = {},
): QuireError =>
  new QuireError(
    "NOT_LEADER",
    `broker ${self} does not lead ${name}; broker ${leader.nodeId} at ${leader.address} does, in term ${leader.term}`,
    {
      details: { ...details, leaderNodeId: leader.nodeId, leaderAddress: leader.address, term: leader.term },
      cause,
    },
  );

/**
 * The error of a broker that does not know the current leader. `name` describes the partition or the cluster metadata.
 */
export const leaderUnknown = (
  self: NodeId,
  name: string,
  { details, cause }: { readonly details?: Details; readonly cause?: unknown } = {},
): QuireError =>
  new QuireError(
    "LEADER_UNKNOWN",
    `broker ${self} knows no leader of ${name} at the moment; ` +
      "try again in a moment, because an election usually takes less than two seconds",
    {
      ...(details && { details }),
      retryAfterMs: 50,
      cause,
    },
  );

export const levelNotReached = (
  feature: string,
  { needed, featureLevel }: { readonly needed: number; readonly featureLevel: number },
): QuireError =>
  new QuireError(
    "FEATURE_LEVEL_UNSUPPORTED",
    `${feature} needs feature level ${needed}, and the cluster has level ${featureLevel}; ` +
      "upgrade all brokers, then run: quire cluster upgrade",
    { details: { featureLevel: needed } },
  );

export const queuesNotEnabled = (featureLevel: number): QuireError =>
  new QuireError(
    "FEATURE_LEVEL_UNSUPPORTED",
    `queue groups, schedules and the options of jobs need feature level ${QUEUES_LEVEL}, ` +
      `and the cluster has level ${featureLevel}; upgrade all brokers, then run: quire cluster upgrade`,
    { details: { featureLevel: QUEUES_LEVEL } },
  );

/** @param what the subject of the message, in the plural */
export const jobFeaturesNotEnabled = (
  featureLevel: number,
  what = "flows, unique and replacing jobs, and the retries of a single job",
): QuireError =>
  new QuireError(
    "FEATURE_LEVEL_UNSUPPORTED",
    `${what} need feature level ${JOB_FEATURES_LEVEL}, and the cluster has level ${featureLevel}; ` +
      "upgrade all brokers, then run: quire cluster upgrade",
    { details: { featureLevel: JOB_FEATURES_LEVEL } },
  );

export const transactionsNotEnabled = (featureLevel: number): QuireError =>
  new QuireError(
    "FEATURE_LEVEL_UNSUPPORTED",
    `transactions need feature level ${TRANSACTIONS_LEVEL}, and the cluster has level ${featureLevel}; ` +
      "upgrade all brokers, then run: quire cluster upgrade",
    { details: { featureLevel: TRANSACTIONS_LEVEL } },
  );

export const compactionNotEnabled = (featureLevel: number): QuireError =>
  new QuireError(
    "FEATURE_LEVEL_UNSUPPORTED",
    `compaction needs feature level ${OPERATIONS_LEVEL}, and the cluster has level ${featureLevel}; ` +
      "upgrade all brokers, then run: quire cluster upgrade",
    { details: { featureLevel: OPERATIONS_LEVEL } },
  );

export const largeRecordsNotEnabled = (featureLevel: number): QuireError =>
  new QuireError(
    "FEATURE_LEVEL_UNSUPPORTED",
    `recordBytesMax needs feature level ${LARGE_RECORDS_LEVEL}, and the cluster has level ${featureLevel}; ` +
      "upgrade all brokers, then run: quire cluster upgrade",
    { details: { featureLevel: LARGE_RECORDS_LEVEL } },
  );

export const appendTimeNotEnabled = (featureLevel: number): QuireError =>
  new QuireError(
    "FEATURE_LEVEL_UNSUPPORTED",
    `timestamps of the append need feature level ${APPEND_TIME_LEVEL}, ` +
      `and the cluster has level ${featureLevel}; upgrade all brokers, then run: quire cluster upgrade`,
    { details: { featureLevel: APPEND_TIME_LEVEL } },
  );

export const growthNotEnabled = (featureLevel: number): QuireError =>
  new QuireError(
    "FEATURE_LEVEL_UNSUPPORTED",
    `adding partitions with keepOrder needs feature level ${GROWTH_LEVEL}, and the cluster has level ${featureLevel}; ` +
      "upgrade all brokers, then run: quire cluster upgrade",
    { details: { featureLevel: GROWTH_LEVEL } },
  );

export const tiersNotEnabled = (featureLevel: number): QuireError =>
  new QuireError(
    "FEATURE_LEVEL_UNSUPPORTED",
    `tiered storage needs feature level ${TIERS_LEVEL}, and the cluster has level ${featureLevel}; ` +
      "upgrade all brokers, then run: quire cluster upgrade",
    { details: { featureLevel: TIERS_LEVEL } },
  );

export const filtersNotEnabled = (featureLevel: number): QuireError =>
  new QuireError(
    "FEATURE_LEVEL_UNSUPPORTED",
    `filters need feature level ${FILTERS_LEVEL}, and the cluster has level ${featureLevel}; ` +
      "upgrade all brokers, then run: quire cluster upgrade",
    { details: { featureLevel: FILTERS_LEVEL } },
  );

/** The error for an answer that does not confirm the filter of its request. */
export const filterIgnored = (broker: string): QuireError =>
  new QuireError(
    "FEATURE_LEVEL_UNSUPPORTED",
    `filters need feature level ${FILTERS_LEVEL}, and ${broker} runs a release without them; ` +
      "upgrade all brokers, then run: quire cluster upgrade",
    { details: { featureLevel: FILTERS_LEVEL } },
  );

export const relayNotEnabled = (featureLevel: number): QuireError =>
  new QuireError(
    "FEATURE_LEVEL_UNSUPPORTED",
    `streams through any broker need feature level ${RELAY_LEVEL}, and the cluster has level ${featureLevel}; ` +
      "upgrade all brokers, then run: quire cluster upgrade",
    { details: { featureLevel: RELAY_LEVEL } },
  );

export const accessKeysNotEnabled = (obstacle: string): QuireError =>
  new QuireError(
    "FEATURE_LEVEL_UNSUPPORTED",
    `access keys need feature level ${ROCKETMQ_LEVEL}, and ${obstacle}; ` +
      "upgrade all brokers, then run: quire cluster upgrade",
    { details: { featureLevel: ROCKETMQ_LEVEL } },
  );

export const usersNotEnabled = (featureLevel: number): QuireError =>
  new QuireError(
    "FEATURE_LEVEL_UNSUPPORTED",
    `users, tokens, rules and quotas need feature level ${SECURITY_LEVEL}, ` +
      `and the cluster has level ${featureLevel}; upgrade all brokers, then run: quire cluster upgrade`,
    { details: { featureLevel: SECURITY_LEVEL } },
  );

export const brokerNotFound = (nodeId: NodeId): QuireError =>
  new QuireError("BROKER_NOT_FOUND", `the cluster has no broker ${nodeId}; "quire cluster status" shows its brokers`, {
    details: { nodeId },
  });

/** The answer to a broker that uses the data folder with which it was removed. */
export const brokerRemoved = (nodeId: number): QuireError =>
  new QuireError(
    "BROKER_REMOVED",
    `broker ${nodeId} was removed from the cluster, and its data folder is no longer needed; ` +
      "to add the broker again, empty the folder and start it with the setting join",
    { details: { nodeId } },
  );

export const operationsNotEnabled = (featureLevel: number): QuireError =>
  new QuireError(
    "FEATURE_LEVEL_UNSUPPORTED",
    `moving replicas and removing brokers need feature level ${OPERATIONS_LEVEL}, ` +
      `and the cluster has level ${featureLevel}; upgrade all brokers, then run: quire cluster upgrade`,
    { details: { featureLevel: OPERATIONS_LEVEL } },
  );

export const notConnected = (nodeId: number): QuireError =>
  new QuireError("BROKER_UNREACHABLE", `broker ${nodeId} is not connected`, { details: { nodeId } });

export const queueNotFound = (topic: string, group: string): QuireError =>
  new QuireError(
    "GROUP_NOT_FOUND",
    `topic ${topic} has no queue group ${group}; a worker creates it, and "quire queue list" shows the existing ones`,
    {
      details: { topic, group },
    },
  );

/** @throws QuireError FEATURE_LEVEL_UNSUPPORTED, NOT_READY */
export function checkJobFeaturesEnabled(
  view: { readonly featureLevel: number; readonly ready: boolean; readonly self: NodeId },
  what?: string,
): void {
  if (view.featureLevel < JOB_FEATURES_LEVEL)
    throw view.ready ? jobFeaturesNotEnabled(view.featureLevel, what) : metadataNotRead(view.self);
}

/** @param sequences those of the refused records */
export const jobAlreadyExists = (
  { topic, partition }: { readonly topic: string; readonly partition: number },
  jobId: string,
  sequences: readonly number[],
): QuireError =>
  new QuireError(
    "JOB_ALREADY_EXISTS",
    `the flow was not created, because the job id ${JSON.stringify(jobId)} is taken in ${topic}/${partition}; ` +
      "use another id, or wait until it is free",
    { details: { topic, partition, jobId, sequences: sequences.join(",") } },
  );

export const readOnlyTopic = (topic: string): QuireError =>
  new QuireError(
    "PRECONDITION_FAILED",
    `topic ${topic} is attached read-only; ` +
      "write to the cluster that owns the store, or, if it is lost, run quire restore --attach --take-over",
  );

/** See `ClusterView.endsWaits`. The request has had no effect. */
export const stranded = (nodeId: number): QuireError =>
  new QuireError("LEADER_UNKNOWN", `broker ${nodeId} is cut off or has a sick disk; connect to another broker`, {
    details: { nodeId },
    retryAfterMs: 500,
  });
