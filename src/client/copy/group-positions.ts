/** Reads and sets the committed offsets of a consumer group in many partitions. */
import type { QuireError } from "../../base/errors.ts";
import { limits as sharedLimits } from "../../base/limits.ts";
import { groupService } from "../../wire/services.ts";
import { fromStatus } from "../../wire/status.ts";
import type { CallLimits } from "../connection/calls.ts";
import type { Metadata } from "../connection/metadata.ts";

interface Partition {
  readonly topic: string;
  readonly partition: number;
}

export interface GroupPosition extends Partition {
  readonly offset: number;
}

export interface PositionOutcome extends Partition {
  /** Why the offset was not set. */
  readonly error: QuireError | undefined;
}

export async function readGroupPositions(
  metadata: Metadata,
  group: string,
  partitions: readonly Partition[],
  limits: CallLimits,
): Promise<GroupPosition[]> {
  const positions: GroupPosition[] = [];
  for (const some of requestsOf(partitions)) {
    const fetches = some.map(({ topic, partition }) => ({ topic, partition }));
    const { answers } = await metadata.calls.call(groupService.FetchOffsets, { group, fetches }, limits);
    for (const [i, { offset, error }] of answers.entries()) {
      if (error !== null) throw fromStatus(error);
      if (offset !== undefined) positions.push({ ...(fetches[i] as Partition), offset });
    }
  }
  return positions;
}

export async function writeGroupPositions(
  metadata: Metadata,
  group: string,
  positions: readonly GroupPosition[],
  limits: CallLimits,
): Promise<PositionOutcome[]> {
  const outcomes: PositionOutcome[] = [];
  for (const some of requestsOf(positions)) {
    const topics = [...new Set(some.map(({ topic }) => topic))].map((topic) => {
      const own = some.filter((position) => position.topic === topic);
      return { topic, partitions: own.map(({ partition }) => partition), offsets: own.map(({ offset }) => offset) };
    });
    const { answers } = await metadata.calls.call(groupService.ResetOffsets, { group, topics }, limits);
    for (const { topic, partition, error } of answers)
      outcomes.push({ topic, partition, error: error === null ? undefined : fromStatus(error) });
  }
  return outcomes;
}

function* requestsOf<Item>(items: readonly Item[]): Generator<readonly Item[]> {
  for (let at = 0; at < items.length; at += sharedLimits.offsetsPerRequest)
    yield items.slice(at, at + sharedLimits.offsetsPerRequest);
}
