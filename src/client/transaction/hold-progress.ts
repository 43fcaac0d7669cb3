import { QuireError, toQuireError } from "../../base/errors.js";
import { queueLimits, transactionLimits } from "../../base/limits.js";
import { transactionService } from "../../wire/services.js";
import { fromStatus } from "../../wire/status.js";
import type { Calls } from "../connection/calls.js";
import type { CommitRequest, JobProgress, OffsetProgress } from "./commit-request.js";
import type { RegisteredProducer } from "./registered-producers.js";

/** One offset, or the jobs of one lease. */
type Item = readonly CommitRequest[];

export interface HeldProgress {
  /** The requests whose jobs are lost. The transaction can go on without them. */
  readonly lost: Map<CommitRequest, QuireError>;
  /** The requests with any other failure. Their progress may be held all the same, so the transaction must be aborted. */
  readonly refused: Map<CommitRequest, QuireError>;
}

/** Adds the offsets and jobs of requests to the present transaction of a producer, and their partitions to `participants`. */
export async function holdProgress(
  calls: Calls,
  producer: RegisteredProducer,
  requests: readonly CommitRequest[],
  participants: Set<number>,
): Promise<HeldProgress> {
  const held: HeldProgress = { lost: new Map(), refused: new Map() };
  const items = itemsOf(requests);
  while (items.length > 0 && held.refused.size === 0) {
    const asked = items.splice(0, transactionLimits.progressPerRequest);
    const answer = await ask(calls, producer, asked);
    asked.forEach((item, at) => {
      const { error, participant, lostOffsets } = answer[at] ?? { error: new QuireError("INTERNAL", "the broker did not answer for all progress") };
      if (error === undefined) participants.add(participant ?? 0);
      else if (error.reason !== "LEASE_LOST") for (const request of item) held.refused.set(request, error);
      else items.push(...withoutLost(item, new Set(lostOffsets), (request) => held.lost.set(request, error)));
    });
  }
  return held;
}

/** The offsets come first, like their results. */
function itemsOf(requests: readonly CommitRequest[]): Item[] {
  const leases = new Map<string, CommitRequest[]>();
  const full: Item[] = [];
  for (const request of requests) {
    if (request.job === undefined) continue;
    const { queueId, partition, leaseId } = request.job;
    const key = `${queueId} ${partition} ${leaseId}`;
    const item = leases.get(key) ?? [];
    leases.set(key, item);
    if (item.push(request) === queueLimits.jobsAtOnce && leases.delete(key)) full.push(item);
  }
  return [...requests.filter(({ offset }) => offset !== undefined).map((request) => [request]), ...full, ...leases.values()];
}

interface Result {
  readonly error: QuireError | undefined;
  readonly participant?: number;
  readonly lostOffsets?: readonly number[];
}

async function ask(calls: Calls, { producerId, epoch, timeoutMs }: RegisteredProducer, items: readonly Item[]): Promise<readonly Result[]> {
  const offsets = items.flatMap(([first]): OffsetProgress[] => (first?.offset === undefined ? [] : [first.offset]));
  const jobs = items.slice(offsets.length).map((item) => {
    const { queueId, partition, leaseId } = (item[0] as CommitRequest).job as JobProgress;
    return { queueId, partition, leaseId, offsets: item.map(({ job }) => (job as JobProgress).offset) };
  });
  try {
    const { results } = await calls.call(transactionService.AddProgress, { producerId, epoch, progress: { offsets, jobs } }, { timeoutMs });
    return results.map(({ error, participant, lostOffsets }) => ({ error: error === null ? undefined : fromStatus(error), participant, lostOffsets }));
  } catch (thrown) {
    return items.map(() => ({ error: toQuireError(thrown) }));
  }
}

function withoutLost(item: Item, lost: ReadonlySet<number>, onLost: (request: CommitRequest) => void): Item[] {
  const isLost = ({ job }: CommitRequest): boolean => lost.size === 0 || lost.has((job as JobProgress).offset);
  for (const request of item.filter(isLost)) onLost(request);
  const kept = item.filter((request) => !isLost(request));
  return kept.length === 0 ? [] : [kept];
}
