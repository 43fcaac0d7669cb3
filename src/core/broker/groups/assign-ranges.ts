import type { Sliced } from "../../../base/scheduler/sliced.ts";
import type { AssignmentInput, TargetAssignment } from "./assignment.ts";

/**
 * The maximum number of sorted member lists that are kept for further topics with the same subscribers. Without a
 * limit, each topic of a group could add a list.
 */
const MERGED_MAX = 16;

/**
 * Gives each subscriber of a topic a range of consecutive partitions. If the partitions do not divide evenly, the first
 * members get one more. Topics with the same subscribers and the same number of partitions are divided alike, so
 * partitions with the same number have the same owner. Works like Kafka's RangeAssignor.
 */
export function* assignRanges({ classes, topics, order }: AssignmentInput): Sliced<TargetAssignment> {
  const target: TargetAssignment = new Map();
  const classesOf = new Map<number, number[]>();
  classes.forEach(({ topics: places }, at) => {
    for (const place of places) {
      classesOf.getOrInsert(place, []).push(at);
    }
  });
  const merged = new Map<string, readonly string[]>();
  for (const [place, list] of classesOf) {
    const key = list.join(",");
    let members = merged.get(key);
    if (members === undefined) {
      members = list.flatMap((at) => classes[at]?.members ?? []);
      if (list.length > 1)
        members = members
          .map((id) => [order(id), id] as const)
          .sort(byFirst)
          .map(([, id]) => id);
      if (merged.size < MERGED_MAX) merged.set(key, members);
    }
    const partitions = topics[place] ?? [];
    const each = Math.floor(partitions.length / members.length);
    const withOneMore = partitions.length % members.length;
    let next = 0;
    for (let at = 0; at < members.length && next < partitions.length; at++) {
      const end = next + each + (at < withOneMore ? 1 : 0);
      for (; next < end; next++) {
        const id = partitions[next];
        if (id !== undefined) target.set(id, members[at] as string);
      }
    }
    yield;
  }
  return target;
}

const byFirst = ([a]: readonly [string, string], [b]: readonly [string, string]): number =>
  a < b ? -1 : a > b ? 1 : 0;
