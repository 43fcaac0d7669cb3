/** The parts of ListJobs that search, and that sort by time. */
import type { CallContext } from "../../base/call-context.ts";
import { queueLimits } from "../../base/limits.ts";
import { resultLimits } from "../../base/queues/job-results.ts";
import type { EndedState, EndKey, ListedJob } from "../../core/broker/queues/queues-port.ts";
import type { QueueGroupInfo } from "../../core/cluster/queue-info.ts";
import { listNewest } from "../../server/routing/queues/results/list-newest.ts";
import type { ListedJobMessage, ListJobsResponse } from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import type { Edge } from "../edge.ts";
import { decodePageToken, encodePageToken } from "../page-token.ts";
import { offsetField, refuseField } from "../validate.ts";

export const bytesOf = (base64: string | undefined): Buffer | undefined =>
  base64 === undefined ? undefined : Buffer.from(base64, "base64");

export const listedJobMessage = (job: ListedJob): Init<ListedJobMessage> => ({
  ...job,
  key: bytesOf(job.key),
  value: bytesOf(job.value),
  resultPreview: bytesOf(job.resultPreview),
});

export interface JobSearch {
  /** The number of jobs that a page returns, and that it examines. */
  readonly size: number;
  readonly examined: number;
  matches(job: ListedJob): boolean;
}

/** @throws QuireError INVALID_FIELD */
export function jobSearch(text: string, size: number): JobSearch {
  if (text === "") return { size, examined: size, matches: () => true };
  if (text.length > resultLimits.searchLength)
    refuseField("search", `has ${text.length} characters`, `the limit is ${resultLimits.searchLength}`);
  const wanted = text.toLowerCase();
  const matches = ({ jobId, error, key, value }: ListedJob): boolean =>
    [jobId, error, bytesOf(key), bytesOf(value)].some((field) => field?.toString().toLowerCase().includes(wanted));
  return { size, examined: queueLimits.jobsAtOnce, matches };
}

export async function newestPage(
  edge: Edge,
  group: QueueGroupInfo,
  { state, search, pageToken }: { readonly state: EndedState; readonly search: JobSearch; readonly pageToken: string },
  context: CallContext,
): Promise<Init<ListJobsResponse>> {
  const prefix = `${group.id} newest ${state}`;
  const after = decodePageToken(pageToken, prefix, "group, state and order")?.after.split(" ") ?? [];
  const [timeMs = Number.MAX_SAFE_INTEGER, partition = 0, offset = 0] = after.map((part) =>
    offsetField(Number(part), "page_token"),
  );
  const below: EndKey = [timeMs, partition, offset];
  const page = await listNewest(edge, group, { state, below, size: search.examined }, context);
  const found = page.jobs.filter(({ job }) => search.matches(job));
  const next = found.length > search.size ? found[search.size - 1]?.key : page.next;
  return {
    jobs: found.slice(0, search.size).map(({ job }) => listedJobMessage(job)),
    nextPageToken: next === undefined ? "" : encodePageToken({ after: next.join(" "), prefix }),
  };
}
