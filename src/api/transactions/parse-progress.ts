import { queueLimits, transactionLimits } from "../../base/limits.ts";
import { resultBytesOf, resultLimits } from "../../base/queues/job-results.ts";
import { PackedResults } from "../../base/queues/packed-results.ts";
import type { Progress } from "../../server/routing/transactions/add-progress.ts";
import type { ProgressMessage } from "../../wire/generated/messages.ts";
import { leaseOfToken } from "../queues/job-token.ts";
import { shortened } from "../queues/queue-fields.ts";
import { resultList, singleResult } from "../queues/result-fields.ts";
import {
  count,
  groupName,
  integer,
  memberIdField,
  offsetField,
  partitionNumber,
  refuseField,
  topicName,
} from "../validate.ts";

/** @throws QuireError INVALID_FIELD, INVALID_NAME */
export function parseProgress(message: ProgressMessage | null, countMin: number, clusterId: string): Progress {
  const { offsets = [], jobs = [], jobTokens = [], jobResults = [] } = message ?? {};
  count([...offsets, ...jobs, ...jobTokens], "progress", countMin, transactionLimits.progressPerRequest);
  if (jobResults.length > 0) count(jobResults, "progress.job_results", jobTokens.length, jobTokens.length);
  const bytes = jobs.reduce((sum, item) => sum + resultBytesOf(item), resultBytesOf({ results: jobResults }));
  if (bytes > resultLimits.messageBytes)
    refuseField(
      "progress",
      `has ${bytes} bytes of results`,
      `the limit is ${resultLimits.messageBytes}: send fewer jobs`,
    );
  const seen = new Set<string>();
  return {
    offsets: offsets.map((item, i) => {
      const parsed = parseOffset(item, `progress.offsets[${i}]`);
      const key = `${parsed.group} ${parsed.topic} ${parsed.partition}`;
      if (seen.has(key))
        refuseField(`progress.offsets[${i}]`, "repeats a group and partition", "send one offset for each");
      seen.add(key);
      return parsed;
    }),
    jobs: [
      ...jobs.map((item, i) => parseJobs(item, `progress.jobs[${i}]`)),
      ...jobTokens.map((token, i) => ({ ...parseToken(token, i, clusterId), ...singleResult(jobResults[i]) })),
    ],
  };
}

function parseOffset(item: ProgressMessage["offsets"][number], field: string): Progress["offsets"][number] {
  const isMember = item.memberId !== "";
  const offset = offsetField(item.offset, `${field}.offset`);
  return {
    group: groupName(item.group, `${field}.group`),
    memberId: isMember ? memberIdField(item.memberId, `${field}.member_id`) : "",
    topic: topicName(item.topic, `${field}.topic`),
    partition: partitionNumber(item.partition, `${field}.partition`),
    generation: isMember ? integer(item.generation, `${field}.generation`, 1, Number.MAX_SAFE_INTEGER) : 0,
    offset,
    firstOffset:
      item.firstOffset === undefined ? undefined : integer(item.firstOffset, `${field}.first_offset`, 0, offset),
  };
}

function parseJobs(item: ProgressMessage["jobs"][number], field: string): Progress["jobs"][number] {
  count(item.offsets, `${field}.offsets`, 1, queueLimits.jobsAtOnce);
  const offsets = [...new Set(item.offsets.map((offset) => offsetField(offset, `${field}.offsets`)))].sort(
    (a, b) => a - b,
  );
  const results = new Map(
    resultList({ offsets: item.offsets, results: PackedResults.of(item.results) }, field)
      ?.results.toJSON()
      .map((result, at) => [item.offsets[at], result]),
  );
  return {
    group: integer(item.queueId, `${field}.queue_id`, 1, Number.MAX_SAFE_INTEGER),
    partition: partitionNumber(item.partition, `${field}.partition`),
    lease: integer(item.leaseId, `${field}.lease_id`, 1, Number.MAX_SAFE_INTEGER),
    offsets,
    ...(results.size > 0 && { results: offsets.map((offset) => results.get(offset) ?? null) }),
    ...(item.error && { error: shortened(item.error) }),
  };
}

function parseToken(token: string, i: number, clusterId: string): Progress["jobs"][number] {
  const { group, partition, leaseId, offset } = leaseOfToken(token, `progress.job_tokens[${i}]`, clusterId);
  return { group, partition, lease: leaseId, offsets: [offset] };
}
