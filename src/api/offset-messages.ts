/** Converts offsets of partitions and consumer groups to messages and back. */
import { unreachable } from "../base/assert.ts";
import { QuireError } from "../base/errors.ts";
import { nodeId, offset, term } from "../base/ids.ts";
import type { Position } from "../core/broker/data-plane-port.ts";
import type { CommittedOffsetQuery, OffsetCommit } from "../core/broker/group-offsets/group-offsets-port.ts";
import type { PartitionLeader, TopicPartition } from "../core/cluster/view.ts";
import type { CommitResult, GroupOffset, ListedOffset } from "../server/routing/request-types.ts";
import type {
  CommitAnswerMessage,
  CommitOffsetsRequest,
  FetchOffsetsRequest,
  OffsetAnswerMessage,
  OffsetFetchAnswerMessage,
} from "../wire/generated/messages.ts";
import {
  type Init,
  NamedPosition,
  type PartitionLeaderMessage,
  type PositionMessage,
} from "../wire/messages/messages.ts";
import { fromStatus } from "../wire/status.ts";
import { type Edge, leaderMessage, refused } from "./edge.ts";

export function positionMessage(position: Position): PositionMessage {
  switch (position.kind) {
    case "earliest":
      return { position: "named", named: NamedPosition.earliest };
    case "latest":
      return { position: "named", named: NamedPosition.latest };
    case "offset":
      return { position: "offset", offset: position.offset };
    case "timestamp":
      return { position: "timestampMs", timestampMs: position.timestampMs };
    default:
      return unreachable(position);
  }
}

export const leaderFrom = (message: PartitionLeaderMessage | null): PartitionLeader => ({
  nodeId: nodeId(message?.nodeId ?? 0),
  term: term(message?.term ?? 0),
});

export const listedOffsetMessage = (
  edge: Edge,
  outcome: ListedOffset | QuireError,
  at: TopicPartition | undefined,
): Init<OffsetAnswerMessage> =>
  outcome instanceof QuireError
    ? { offset: 0, ...refused(edge, outcome, at) }
    : {
        offset: outcome.offset,
        timestampMs: outcome.timestampMs,
        leader: leaderMessage(edge.view, outcome.leader, at),
        error: null,
      };

export const listedOffsetFrom = (answer: OffsetAnswerMessage): ListedOffset | QuireError =>
  answer.error === null
    ? { offset: offset(answer.offset), timestampMs: answer.timestampMs, leader: leaderFrom(answer.leader) }
    : fromStatus(answer.error);

export function commitOffsetsMessage(commits: readonly OffsetCommit[]): CommitOffsetsRequest {
  const [{ group, memberId } = { group: "", memberId: "" }] = commits;
  return {
    group,
    memberId,
    commits: commits.map(({ topic, partition, generation, offset, ifNone = false }) => ({
      topic,
      partition,
      generation,
      offset,
      ifNone,
    })),
  };
}

export const commitResultMessage = (
  edge: Edge,
  outcome: CommitResult | QuireError,
  at: TopicPartition | undefined,
): Init<CommitAnswerMessage> =>
  outcome instanceof QuireError
    ? { offset: 0, ...refused(edge, outcome, at) }
    : { offset: outcome.offset, leader: leaderMessage(edge.view, outcome.leader, at), error: null };

export const commitResultFrom = (answer: CommitAnswerMessage): CommitResult | QuireError =>
  answer.error === null
    ? { offset: offset(answer.offset), leader: leaderFrom(answer.leader) }
    : fromStatus(answer.error);

export function fetchOffsetsMessage(queries: readonly CommittedOffsetQuery[]): FetchOffsetsRequest {
  return {
    group: queries[0]?.group ?? "",
    memberId: queries.find(({ owner }) => owner !== undefined)?.owner?.memberId ?? "",
    fetches: queries.map(({ topic, partition, owner }) => ({ topic, partition, generation: owner?.generation ?? 0 })),
  };
}

export function groupOffsetMessage(
  edge: Edge,
  outcome: GroupOffset | QuireError,
  at: TopicPartition | undefined,
): Init<OffsetFetchAnswerMessage> {
  if (outcome instanceof QuireError) return refused(edge, outcome, at);
  const { readableOffset, leader, ...rest } = outcome;
  return { ...rest, highWatermark: readableOffset, leader: leaderMessage(edge.view, leader, at), error: null };
}

export function groupOffsetFrom(answer: OffsetFetchAnswerMessage): GroupOffset | QuireError {
  if (answer.error !== null) return fromStatus(answer.error);
  return {
    offset: answer.offset === undefined ? undefined : offset(answer.offset),
    generation: answer.generation,
    committedMs: answer.committedMs,
    logStartOffset: offset(answer.logStartOffset),
    readableOffset: offset(answer.highWatermark),
    abortedRecords: answer.abortedRecords,
    lagMs: answer.lagMs,
    recordsPerSecond: answer.recordsPerSecond,
    leader: leaderFrom(answer.leader),
  };
}
