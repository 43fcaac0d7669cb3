/**
 * Adds the offsets and jobs of requests to the present transaction of a producer, and their partitions to
 * `participants`.
 */

import { QuireError, toQuireError } from "../../base/errors.ts";
import { queueLimits, transactionLimits } from "../../base/limits.ts";
import { resultLimits, takeMessage } from "../../base/queues/job-results.ts";
import type { ProgressMessage } from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import { transactionService } from "../../wire/services.ts";
import { fromStatus } from "../../wire/status.ts";
import type { Calls } from "../connection/calls.ts";
import type { CommitRequest, JobProgress, OffsetProgress } from "./commit-request.ts";
import type { RegisteredProducer } from "./registered-producers.ts";

/** The first error, and the requests that have caused errors. */
export interface Refusal {
  readonly error: QuireError;
  readonly byRequest: ReadonlyMap<CommitRequest, QuireError>;
}

/** The request with one offset, or the requests with the jobs of one lease. */
type Item = readonly [CommitRequest, ...CommitRequest[]];

interface Holding {
  readonly items: Item[];
  readonly toMessage: (items: readonly Item[]) => Init<ProgressMessage>;
}

export function holdOffsets(
  calls: Calls,
  producer: RegisteredProducer,
  requests: readonly CommitRequest[],
  participants: Set<number>,
): Promise<Refusal | undefined> {
  const items = requests.filter(({ offset }) => offset !== undefined).map((request): Item => [request]);
  return hold(
    calls,
    producer,
    { items, toMessage: (some) => ({ offsets: some.map(([{ offset }]) => offset as OffsetProgress) }) },
    participants,
  );
}

export function holdJobs(
  calls: Calls,
  producer: RegisteredProducer,
  requests: readonly CommitRequest[],
  participants: Set<number>,
): Promise<Refusal | undefined> {
  const jobsOf = (item: Item): NonNullable<Init<ProgressMessage>["jobs"]>[number] => {
    const { queueId, partition, leaseId, error } = item[0].job as JobProgress;
    const results = resultBytesIn(item) === 0 ? [] : item.map(({ job }) => job?.result ?? Buffer.alloc(0));
    return { queueId, partition, leaseId, offsets: item.map(({ job }) => (job as JobProgress).offset), results, error };
  };
  return hold(
    calls,
    producer,
    { items: byLease(requests), toMessage: (some) => ({ jobs: some.map(jobsOf) }) },
    participants,
  );
}

const resultBytesIn = (requests: readonly CommitRequest[]): number =>
  requests.reduce((sum, { job }) => sum + (job?.result?.length ?? 0), 0);

function byLease(requests: readonly CommitRequest[]): Item[] {
  const open = new Map<string, [CommitRequest, ...CommitRequest[]]>();
  const items: Item[] = [];
  for (const request of requests) {
    if (request.job === undefined) continue;
    const { queueId, partition, leaseId, result, error = "" } = request.job;
    const key = `${queueId} ${partition} ${leaseId} ${error}`;
    const item = open.get(key);
    const hasRoom = result === undefined || resultBytesIn(item ?? []) + result.length <= resultLimits.settlementBytes;
    if (item !== undefined && item.length < queueLimits.jobsAtOnce && hasRoom) item.push(request);
    else items.push(open.set(key, [request]).get(key) as Item);
  }
  return items;
}

/** Divides items by the group and topic on which they need permissions. */
function byPermission(items: readonly Item[]): Item[][] {
  const lists = Map.groupBy(items, ([{ offset, job }]) =>
    offset === undefined ? `${job?.queueId}` : `${offset.group} ${offset.topic}`,
  );
  return [...lists.values()];
}

async function hold(
  calls: Calls,
  producer: RegisteredProducer,
  { items, toMessage }: Holding,
  participants: Set<number>,
): Promise<Refusal | undefined> {
  const { producerId, epoch, timeoutMs } = producer;
  const byRequest = new Map<CommitRequest, QuireError>();
  const unasked: Item[][] = [];
  while (items.length > 0) unasked.push(takeMessage(items, transactionLimits.progressPerRequest, resultBytesIn));
  for (let asked = unasked.shift(); asked !== undefined; asked = unasked.shift()) {
    const answer = await calls
      .call(transactionService.AddProgress, { producerId, epoch, progress: toMessage(asked) }, { timeoutMs })
      .catch(toQuireError);
    // One missing permission refuses the whole call, and must not end the other consumers and workers of this client.
    const parts = answer instanceof QuireError && answer.reason === "PERMISSION_DENIED" ? byPermission(asked) : [];
    if (parts.length > 1) {
      unasked.unshift(...parts);
      continue;
    }
    let first: QuireError | undefined;
    asked.forEach((item, at) => {
      const result = answer instanceof QuireError ? undefined : answer.results[at];
      if (result?.error === null) return void participants.add(result.participant);
      const error = result?.error ? fromStatus(result.error) : toQuireError(answer);
      const lost = new Set(result?.lostOffsets);
      first ??= error;
      for (const request of item)
        if (lost.size === 0 || lost.has((request.job as JobProgress).offset)) byRequest.set(request, error);
    });
    if (first !== undefined) return { error: first, byRequest };
  }
  return undefined;
}
