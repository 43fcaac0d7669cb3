import type { CallContext } from "../base/call-context.ts";
import { limits } from "../base/limits.ts";
import type { CommittedOffsetQuery, OffsetCommit } from "../core/broker/group-offsets/group-offsets-port.ts";
import * as routing from "../server/routing/group-offsets.ts";
import type {
  CommitOffsetsRequest,
  CommitOffsetsResponse,
  FetchOffsetsRequest,
  FetchOffsetsResponse,
} from "../wire/generated/messages.ts";
import type { Init } from "../wire/messages/messages.ts";
import type { Edge } from "./edge.ts";
import { commitResultMessage, groupOffsetMessage } from "./offset-messages.ts";
import {
  count,
  groupName,
  integer,
  memberIdField,
  offsetField,
  partitionNumber,
  refuseField,
  topicName,
} from "./validate.ts";

export async function commitOffsets(
  edge: Edge,
  request: CommitOffsetsRequest,
  context: CallContext,
): Promise<Init<CommitOffsetsResponse>> {
  const commits = parseCommits(request, context);
  const outcomes = await routing.commitOffsets(edge, commits, context);
  return { answers: outcomes.map((outcome, i) => commitResultMessage(edge, outcome, commits[i])) };
}

export async function fetchOffsets(
  edge: Edge,
  request: FetchOffsetsRequest,
  context: CallContext,
): Promise<Init<FetchOffsetsResponse>> {
  const queries = parseFetches(request);
  const outcomes = await routing.committedOffsets(edge, queries, context);
  return { answers: outcomes.map((outcome, i) => groupOffsetMessage(edge, outcome, queries[i])) };
}

/** @throws QuireError INVALID_FIELD, INVALID_NAME */
function parseCommits(
  { group, memberId, commits }: CommitOffsetsRequest,
  { forwarded }: CallContext,
): readonly OffsetCommit[] {
  count(commits, "commits", 1, limits.offsetsPerRequest);
  // A commit without a member id resets an offset or sets a start offset. Only brokers send such commits, after they
  // have checked the client's request.
  const who = {
    group: groupName(group, "group"),
    memberId: forwarded && memberId === "" ? "" : memberIdField(memberId, "member_id"),
  };
  return commits.map(({ topic, partition, generation, offset, ifNone }, i) => ({
    ...who,
    topic: topicName(topic, `commits[${i}].topic`),
    partition: partitionNumber(partition, `commits[${i}].partition`),
    generation: integer(generation, `commits[${i}].generation`, 1, Number.MAX_SAFE_INTEGER),
    offset: offsetField(offset, `commits[${i}].offset`),
    ifNone,
  }));
}

/** @throws QuireError INVALID_FIELD, INVALID_NAME */
function parseFetches({ group, memberId, fetches }: FetchOffsetsRequest): readonly CommittedOffsetQuery[] {
  count(fetches, "fetches", 1, limits.offsetsPerRequest);
  const name = groupName(group, "group");
  if (memberId !== "") memberIdField(memberId, "member_id");
  return fetches.map(({ topic, partition, generation }, i) => {
    integer(generation, `fetches[${i}].generation`, 0, Number.MAX_SAFE_INTEGER);
    if (generation > 0 && memberId === "")
      refuseField(
        "member_id",
        `is empty, and fetches[${i}].generation is ${generation}`,
        "set member_id to the owner of the partition, or generation to 0",
      );
    return {
      group: name,
      topic: topicName(topic, `fetches[${i}].topic`),
      partition: partitionNumber(partition, `fetches[${i}].partition`),
      owner: generation === 0 ? undefined : { memberId, generation },
    };
  });
}
