/** Runs plans of moves as background work. The metadata can change meanwhile. */
import { runSliced, type Sliced } from "../../../base/scheduler/sliced.ts";
import { allTopics } from "../all-topics.ts";
import type { ControllerOptions } from "../controller/controller.ts";
import { finalBrokers } from "../metadata/partition-move.ts";
import type { MoveRequest } from "../move-info.ts";
import type { TopicInfo } from "../view.ts";
import { planEvacuation, type Sizes } from "./plan-evacuation.ts";

type Options = Pick<ControllerOptions, "view" | "machine" | "scheduler" | "hasRoom">;

/**
 * Returns the planned moves, without those of partitions that were deleted or given another target during the planning.
 */
export async function currentPlan(
  { view, scheduler }: Options,
  plan: Sliced<readonly MoveRequest[]>,
): Promise<readonly MoveRequest[]> {
  const lane = scheduler.background("housekeeping");
  const before = new Map<string, TopicInfo>();
  await lane.each(allTopics(view), (topic) => before.set(topic.name, topic));
  const moves = await runSliced(lane, plan);
  return moves.filter((move) => {
    const then = before.get(move.topic)?.assignments[move.partition];
    const now = view.partition(move);
    return (
      now !== undefined && then?.replicaSetId === now.replicaSetId && `${finalBrokers(then)}` === `${finalBrokers(now)}`
    );
  });
}

/** Returns the moves of `planEvacuation`. Visits no partition if all that must leave have their moves. */
export async function currentEvacuation(options: Options, sizes?: Sizes): Promise<readonly MoveRequest[]> {
  const { view, machine, hasRoom } = options;
  const leaving = () => view.brokers().flatMap(({ nodeId, state }) => (state === "leaving" ? nodeId : []));
  const before = leaving();
  if (!before.some((nodeId) => machine.state.sections.topics.counts.isTarget(nodeId))) return [];
  function* plan(): Sliced<readonly MoveRequest[]> {
    return (yield* planEvacuation(view, hasRoom, sizes)).moves;
  }
  const moves = await currentPlan(options, plan());
  // The next round plans again.
  return `${leaving()}` === `${before}` ? moves : [];
}
