import { queueLimits, transactionLimits } from "../../../base/limits.js";
import type { Progress } from "../../../routing/transactions/add-progress.js";
import type { ProgressMessage } from "../../../wire/messages/transaction-messages.js";
import { parseJobToken } from "../queues/job-token.js";
import { count, groupName, integer, memberIdField, offsetField, partitionNumber, refuseField, topicName } from "../validate.js";

/** @throws QuireError INVALID_FIELD, INVALID_NAME */
export function parseProgress(message: ProgressMessage | null, countMin: number): Progress {
  const { offsets = [], jobs = [], jobTokens = [] } = message ?? {};
  count([...offsets, ...jobs, ...jobTokens], "progress", countMin, transactionLimits.progressPerRequest);
  const seen = new Set<string>();
  return {
    offsets: offsets.map((item, i) => {
      const parsed = parseOffset(item, `progress.offsets[${i}]`);
      const key = `${parsed.group} ${parsed.topic} ${parsed.partition}`;
      if (seen.has(key)) refuseField(`progress.offsets[${i}]`, "repeats a group and partition", "send one offset for each");
      seen.add(key);
      return parsed;
    }),
    jobs: [...jobs.map((item, i) => parseJobs(item, `progress.jobs[${i}]`)), ...jobTokens.map(parseToken)],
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
    firstOffset: item.firstOffset === undefined ? undefined : integer(item.firstOffset, `${field}.first_offset`, 0, offset),
  };
}

function parseJobs(item: ProgressMessage["jobs"][number], field: string): Progress["jobs"][number] {
  count(item.offsets, `${field}.offsets`, 1, queueLimits.jobsAtOnce);
  return {
    group: integer(item.queueId, `${field}.queue_id`, 1, Number.MAX_SAFE_INTEGER),
    partition: partitionNumber(item.partition, `${field}.partition`),
    lease: integer(item.leaseId, `${field}.lease_id`, 1, Number.MAX_SAFE_INTEGER),
    offsets: [...new Set(item.offsets.map((offset) => offsetField(offset, `${field}.offsets`)))].sort((a, b) => a - b),
  };
}

function parseToken(token: string, i: number): Progress["jobs"][number] {
  const { group, partition, leaseId, offset } = parseJobToken(token, `progress.job_tokens[${i}]`);
  return { group, partition, lease: leaseId, offsets: [offset] };
}
