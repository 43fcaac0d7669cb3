import type { CallContext } from "../../../../base/call-context.ts";
import type { EndedState, EndKey, ListedJob } from "../../../../core/broker/queues/queues-port.ts";
import { newestFirst } from "../../../../core/broker/queues/results/newest-jobs.ts";
import type { QueueGroupInfo } from "../../../../core/cluster/queue-info.ts";
import type { Routing } from "../../routing.ts";
import { allAnswered, askPartitions } from "../ask-partitions.ts";
import { forPartitions } from "../queue-groups.ts";

/** The approximate number of candidates that all partitions together send for one page. */
const CANDIDATES_MAX = 50_000;

export interface NewestPage {
  readonly jobs: readonly { readonly key: EndKey; readonly job: ListedJob }[];
  /** The `below` of the next page. Undefined at the end. */
  readonly next: EndKey | undefined;
}

/**
 * Returns the newest ended jobs of all partitions. It merges their times first, so that only the records of the page
 * are read.
 */
export async function listNewest(
  routing: Routing,
  group: QueueGroupInfo,
  { state, below, size }: { readonly state: EndedState; readonly below: EndKey; readonly size: number },
  context: CallContext,
): Promise<NewestPage> {
  const countMax = Math.min(size, Math.ceil(CANDIDATES_MAX / (routing.view.topic(group.topic)?.partitions ?? 1)));
  const lists = allAnswered(
    await askPartitions<"newest">(
      routing,
      forPartitions(routing, group, { kind: "newest", state, below, countMax }),
      context,
    ),
  );
  // After the last job of a full list, its partition may have further ones.
  const ends = new Set(lists.map((list) => list[countMax - 1]));
  const merged = lists.flat().sort(newestFirst);
  const last = merged.findIndex((key, at) => ends.has(key) || at === size - 1);
  const keys = last < 0 ? merged : merged.slice(0, last + 1);
  const requests = [...new Set(keys.map(([, partition]) => partition))].map((partition) => {
    const offsets = keys.filter((key) => key[1] === partition).map(([, , offset]) => offset);
    return { kind: "describe", topic: group.topic, group: group.id, partition, state, offsets } as const;
  });
  const described = allAnswered(await askPartitions(routing, requests, context)).flat();
  const byPlace = new Map(described.map((job) => [`${job.partition} ${job.offset}`, job]));
  const jobs = keys.flatMap((key) => {
    const job = byPlace.get(`${key[1]} ${key[2]}`);
    return job === undefined ? [] : [{ key, job }];
  });
  return { jobs, next: merged[last] };
}
