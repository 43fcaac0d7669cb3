import type { TopicPartition } from "../../../../../core/cluster/view.ts";
import type { Command } from "../command.ts";
import { integerIn, textIn } from "../fields.ts";
import { groupOf, groupOfRetryTopic, topicOf } from "../names.ts";
import { pullLimits } from "./pull-limits.ts";

/** A pull with Quire's names, and within Quire's limits. */
export interface PullRequest extends TopicPartition {
  readonly group: string;
  readonly clientTopic: string;
  /** Whether the topic is the retry topic of the group. */
  readonly isRetry: boolean;
  /** Whether it comes from a lite pull consumer, which pulls all of its queues by itself. */
  readonly isLite: boolean;
  readonly offset: number;
  readonly messagesMax: number;
  readonly bytesMax: number;
  /** 0 if the pull does not wait for new messages. */
  readonly waitMs: number;
  /** The offset that the consumer stores with this pull. */
  readonly commitOffset: number | undefined;
  /** Undefined if the filter of the heartbeat applies. */
  readonly expression: string | undefined;
  readonly expressionType: string;
  /** The version of the subscription: the client's time of its last change. */
  readonly version: number;
}

const Flag = { commits: 1, suspends: 2, hasExpression: 4, lite: 16 } as const;

const within = (min: number, value: number, max: number): number => Math.max(min, Math.min(value, max));

/** @throws RemotingRefusal INVALID_PARAMETER */
export function pullRequestOf(command: Command): PullRequest {
  const { fields } = command;
  const clientTopic = textIn(command, "topic");
  const topic = topicOf(clientTopic);
  const group = groupOf(textIn(command, "consumerGroup"));
  const flags = integerIn(command, "sysFlag", 0);
  const commitOffset = flags & Flag.commits ? integerIn(command, "commitOffset", -1) : -1;
  return {
    topic,
    partition: integerIn(command, "queueId"),
    group,
    clientTopic,
    isRetry: groupOfRetryTopic(topic) === group,
    isLite: (flags & Flag.lite) !== 0,
    offset: integerIn(command, "queueOffset"),
    messagesMax: within(1, integerIn(command, "maxMsgNums"), pullLimits.messages),
    bytesMax: within(1, integerIn(command, "maxMsgBytes", 0) || pullLimits.defaultBytes, pullLimits.bytes),
    waitMs: flags & Flag.suspends ? within(0, integerIn(command, "suspendTimeoutMillis", 0), pullLimits.waitMsMax) : 0,
    commitOffset: commitOffset >= 0 ? commitOffset : undefined,
    expression: flags & Flag.hasExpression ? (fields["subscription"] ?? "") : undefined,
    expressionType: fields["expressionType"] || "TAG",
    // Rounded like that of a heartbeat, not limited to the safe integers.
    version: integerIn(command, "subVersion", 0) > 0 ? Number(fields["subVersion"]) : 0,
  };
}
