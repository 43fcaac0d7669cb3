import type { ReplicaSetId } from "../../base/ids.ts";
import type { Clock } from "../../base/ports.ts";
import { standsIn } from "./shown-leader.ts";
import type { ClusterView, TopicPartition } from "./view.ts";

/** An election among open replicas takes milliseconds. After this time, a request meets the usual refusals. */
const WAIT_MS_MAX = 2_000;
/** The request to the stand-in may get lost. */
const SEEK_MS = 250;

/** Asks for the leaders of the parked partitions among `ids`, and waits for them. Undefined if none is parked. */
export function untilUnparked(
  { view, clock }: { readonly view: ClusterView; readonly clock: Clock },
  topic: string,
  ids: readonly ReplicaSetId[],
): Promise<void> | undefined {
  let awaited = ids.filter((id) => view.standIn?.(id) !== undefined);
  if (awaited.length === 0) return undefined;
  const seek = (): void => {
    for (const id of awaited) view.seekLeader(id);
  };
  seek();
  return new Promise((resolve) => {
    const end = (): void => {
      unwatch();
      for (const timer of timers) timer.cancel();
      resolve();
    };
    const timers = [clock.after(WAIT_MS_MAX, end), clock.every(SEEK_MS, seek)];
    const unwatch = view.watch(() => {
      awaited = awaited.filter((id) => !view.isServed(id) && view.partitionOf(id) !== undefined);
      if (awaited.length === 0) end();
    }, topic);
  });
}

/**
 * Waits for the leaders of the partitions for which this broker stands in. A client that was sent here would take a
 * refusal for a failure. Undefined if there are none.
 */
export function untilOwnUnparked(
  parts: { readonly view: ClusterView; readonly clock: Clock },
  partitions: readonly TopicPartition[],
): Promise<unknown> | undefined {
  const { view } = parts;
  if (view.hasParked !== true) return undefined;
  const own = partitions.flatMap((at) => {
    const id = view.partition(at)?.replicaSetId;
    return id !== undefined && standsIn(view, id) ? { topic: at.topic, id } : [];
  });
  if (own.length === 0) return undefined;
  const byTopic = [...Map.groupBy(own, ({ topic }) => topic)];
  return Promise.all(
    byTopic.map(([topic, some]) =>
      untilUnparked(
        parts,
        topic,
        some.map(({ id }) => id),
      ),
    ),
  );
}
