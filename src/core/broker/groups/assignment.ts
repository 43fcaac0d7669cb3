import { unreachable } from "../../../base/assert.ts";
import type { ReplicaSetId } from "../../../base/ids.ts";
import type { Sliced } from "../../../base/scheduler/sliced.ts";
import type { AssignmentStrategy } from "../../cluster/group-info.ts";
import { assignEvenly } from "./assign-evenly.ts";
import { assignRanges } from "./assign-ranges.ts";

/** Members with the same subscription. */
export interface MemberClass {
  /** Member ids, sorted by `AssignmentInput.order`, so that equal input gives equal output. */
  readonly members: readonly string[];
  /** The topics of the subscription, as positions in `AssignmentInput.topics`. */
  readonly topics: readonly number[];
}

export interface AssignmentInput {
  readonly classes: readonly MemberClass[];
  /** The partitions of each topic, in the order of their numbers. */
  readonly topics: readonly (readonly ReplicaSetId[])[];
  /** Returns the sort key of a member. */
  readonly order: (memberId: string) => string;
  /**
   * Returns the next owner of a partition if one is already chosen, otherwise its present owner. The strategies ignore
   * an owner that has left or no longer subscribes to the topic.
   */
  readonly owner: (id: ReplicaSetId) => string | undefined;
}

/** The intended owner of each partition. Partitions without subscribers are missing. */
export type TargetAssignment = Map<ReplicaSetId, string>;

/**
 * Like `assign`, but gives the `waiting` partitions to nobody. They count as no member's load, because one member would
 * otherwise get all backlogs. Only ranges keep their places, so that equal numbers still have the same owner.
 */
export function* assignWithout(
  waiting: ReadonlySet<ReplicaSetId>,
  strategy: AssignmentStrategy,
  input: AssignmentInput,
): Sliced<TargetAssignment> {
  const keepsPlaces = waiting.size === 0 || strategy === "range";
  const topics = keepsPlaces ? input.topics : input.topics.map((ids) => ids.filter((id) => !waiting.has(id)));
  const target = yield* assign(strategy, { ...input, topics });
  for (const id of waiting) target.delete(id);
  return target;
}

/**
 * Computes the target assignment. Equal input gives an equal result. A group that has reached its target keeps it until
 * its members or topics change.
 */
export function assign(strategy: AssignmentStrategy, input: AssignmentInput): Sliced<TargetAssignment> {
  switch (strategy) {
    case "range":
      return assignRanges(input);
    case "uniform":
      return assignEvenly(input, { tolerance: 0 });
    case "sticky":
      return assignEvenly(input, { tolerance: 1.5 });
    default:
      return unreachable(strategy);
  }
}
