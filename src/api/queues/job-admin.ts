/** The RPCs about single jobs and dead letters. */

import type { CallContext } from "../../base/call-context.ts";
import { QuireError } from "../../base/errors.ts";
import { queueLimits } from "../../base/limits.ts";
import type { ListedJob } from "../../core/broker/queues/queues-port.ts";
import type { QueueGroupInfo } from "../../core/cluster/queue-info.ts";
import { allAnswered, askPartitions } from "../../server/routing/queues/ask-partitions.ts";
import { forJobId } from "../../server/routing/queues/results/find-jobs.ts";
import type * as messages from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import { JOB_STATE_NAMES } from "../../wire/messages/queue-messages.ts";
import type { Edge } from "../edge.ts";
import { decodePageToken, encodePageToken } from "../page-token.ts";
import { count, integerOr, offsetField, partitionNumber, refuseField } from "../validate.ts";
import { jobSearch, listedJobMessage, newestPage } from "./job-lists.ts";
import { newestQueueNamed } from "./queue-fields.ts";

const PAGE_SIZE = 100;
/** A page ends after this many partitions even if it is not full, because they are asked one after the other. */
const PARTITIONS_PER_PAGE = 200;

type Place = messages.JobPlaceMessage;

/** Goes through the partitions of a group in pages. */
class PlaceCursor {
  readonly #selection: string;
  readonly #partitions: number;
  readonly #end: number;
  partition: number;
  offset: number;

  constructor({ view }: Edge, group: QueueGroupInfo, what: string, pageToken: string) {
    this.#selection = `${group.id} ${what}`;
    this.#partitions = view.topic(group.topic)?.partitions ?? 0;
    const [partition = 0, offset = 0] = (decodePageToken(pageToken, this.#selection, "group and state")?.after ?? "0 0")
      .split(" ")
      .map(Number);
    this.partition = partitionNumber(partition, "page_token");
    this.offset = offsetField(offset, "page_token");
    this.#end = Math.min(this.#partitions, partition + PARTITIONS_PER_PAGE);
  }

  get hasMore(): boolean {
    return this.partition < this.#end;
  }

  get token(): string {
    return this.partition < this.#partitions
      ? encodePageToken({ after: `${this.partition} ${this.offset}`, prefix: this.#selection })
      : "";
  }

  /** Moves to an offset of the same partition or, without one, to the next partition. */
  moveTo(offset: number | undefined): void {
    if (offset === undefined) this.partition += 1;
    this.offset = offset ?? 0;
  }
}

export async function listJobs(
  edge: Edge,
  request: messages.ListJobsRequest,
  context: CallContext,
): Promise<Init<messages.ListJobsResponse>> {
  const state =
    JOB_STATE_NAMES[request.state] ??
    refuseField("state", `is ${request.state}`, `use a value from 0 to ${JOB_STATE_NAMES.length - 1}`);
  const size = integerOr(request.pageSize, "page_size", 1, queueLimits.jobsAtOnce, PAGE_SIZE);
  const search = jobSearch(request.search, size);
  const group = await newestQueueNamed(edge, request, context);
  if (state === "finished" || (state === "dead" && request.newestFirst))
    return await newestPage(edge, group, { ...request, state, search }, context);
  if (request.newestFirst)
    refuseField("newest_first", `is set for ${state} jobs`, "only finished jobs and dead letters have this order");
  const cursor = new PlaceCursor(edge, group, state, request.pageToken);
  const jobs: ListedJob[] = [];
  for (let left = search.examined; cursor.hasMore && jobs.length < size && left > 0;) {
    const { partition, offset: from } = cursor;
    const asked = {
      kind: "list",
      topic: group.topic,
      group: group.id,
      partition,
      state,
      from,
      countMax: left,
    } as const;
    const listed = allAnswered(await askPartitions(edge, [asked], context)).flat();
    left -= listed.length;
    jobs.push(...listed.filter(search.matches).slice(0, size - jobs.length));
    const last = jobs.length === size ? jobs.at(-1) : left === 0 ? listed.at(-1) : undefined;
    cursor.moveTo(last && last.offset + 1);
  }
  return { jobs: jobs.map(listedJobMessage), nextPageToken: cursor.token };
}

export async function cancelJob(
  edge: Edge,
  request: messages.CancelJobRequest,
  context: CallContext,
): Promise<Init<messages.CancelJobResponse>> {
  if (request.job === undefined || (request.job === "jobId" && request.jobId === ""))
    refuseField("job", "is missing", "set job_id or place");
  const place = request.job === "place" ? placeField(request.place, "place") : undefined;
  const group = await newestQueueNamed(edge, request, context);
  const jobId = request.job === "jobId" ? request.jobId.slice(0, queueLimits.nameBytes + 1) : "";
  const asked =
    place === undefined
      ? await forJobId(edge, group, { kind: "cancel", jobId }, context)
      : [{ kind: "cancel", topic: group.topic, group: group.id, ...place } as const];
  const outcomes = await askPartitions<"cancel">(edge, asked, context);
  const found = outcomes.flatMap((outcome) => (outcome === null || outcome instanceof QuireError ? [] : outcome));
  // A partition without a leader matters only if the job may be there.
  if (found.length === 0) allAnswered(outcomes);
  return { cancelled: found.length > 0, wasRunning: found.some(({ wasRunning }) => wasRunning) };
}

export async function resolveDeadLetters(
  edge: Edge,
  request: messages.ResolveDeadLettersRequest,
  context: CallContext,
): Promise<Init<messages.ResolveDeadLettersResponse>> {
  if (request.all && request.places.length > 0) refuseField("places", "and all are both set", "set one of them");
  if (!request.all) count(request.places, "places", 1, queueLimits.jobsAtOnce);
  const places = request.places.map((place, at) => placeField(place, `places[${at}]`));
  const group = await newestQueueNamed(edge, request, context);
  const common = {
    kind: "resolve",
    topic: group.topic,
    group: group.id,
    action: request.discard ? "discard" : "retry",
  } as const;
  if (!request.all) {
    const offsetsIn = (partition: number): number[] =>
      places.filter((place) => place.partition === partition).map(({ offset }) => offset);
    const asked = [...new Set(places.map(({ partition }) => partition))].map((partition) => ({
      ...common,
      partition,
      offsets: offsetsIn(partition),
    }));
    return {
      count: allAnswered(await askPartitions(edge, asked, context)).reduce((sum, answer) => sum + answer.count, 0),
    };
  }
  const cursor = new PlaceCursor(edge, group, common.action, request.pageToken);
  // The call ends with the first change, so an error never hides one.
  while (cursor.hasMore) {
    const [answer] = allAnswered(
      await askPartitions(edge, [{ ...common, partition: cursor.partition, from: cursor.offset }], context),
    );
    cursor.moveTo(answer?.next);
    if (answer !== undefined && answer.count > 0) return { count: answer.count, nextPageToken: cursor.token };
  }
  return { nextPageToken: cursor.token };
}

export const placeField = ({ partition, offset }: Place, field: string): Place => ({
  partition: partitionNumber(partition, `${field}.partition`),
  offset: offsetField(offset, `${field}.offset`),
});
