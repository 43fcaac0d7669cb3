import { QuireError } from "../../../base/errors.ts";
import type { ReplicaSetId } from "../../../base/ids.ts";
import { KIB } from "../../../base/limits.ts";
import { partitionNotFound } from "../../../base/refusals.ts";
import { runSliced } from "../../../base/scheduler/sliced.ts";
import type { MoveTarget } from "../metadata/moves.ts";
import type { MoveRequest, MovesAdmin } from "../move-info.ts";
import { describeMove } from "../moves/describe-move.ts";
import { collectReports } from "../moves/move-report.ts";
import { evacuationObstacle } from "../moves/plan-evacuation.ts";
import { pausedRebuilds } from "../rebuild/paused-rebuilds.ts";
import type { TopicPartition } from "../view.ts";
import type { ControllerOptions } from "./controller.ts";
import type { MetadataLeader } from "./metadata-leader.ts";
import { topicOf } from "./topics-admin.ts";

type Options = Pick<ControllerOptions, "view" | "machine" | "logger" | "reportMoves" | "hasRoom" | "scheduler">;

/** The maximum number of partitions in one command, which keeps the entries of the metadata small. */
export const MOVES_PER_COMMAND = 2_000;
/** Below this rate, one large batch would hold up all moves of a broker for more than half a minute. */
const BYTES_PER_SECOND_MIN = 64 * KIB;

export function movesAdmin(leader: MetadataLeader, options: Options): MovesAdmin {
  const { view, machine, logger } = options;
  const change = <Result>(decide: () => Promise<Result>): Promise<Result> =>
    leader.confirmRefusals(async () => {
      return await decide();
    });
  return {
    startMoves: (moves) =>
      change(async () => {
        const targets = moves.map((move) => targetOf(view, move));
        for (const some of inCommands(targets)) await leader.propose({ kind: "start-moves", targets: some });
        logger.info({ partitions: targets.length }, "moves started");
      }),
    cancelMoves: (partitions) =>
      change(async () => {
        const ids =
          partitions === "all"
            ? machine.state.sections.topics.moving
            : new Set(partitions.map((at) => replicaSetOf(view, at)));
        let cancelled = 0;
        for (const some of inCommands([...ids]))
          cancelled += await leader.propose({ kind: "cancel-moves", replicaSetIds: some });
        logger.info({ partitions: cancelled }, "moves cancelled");
        return cancelled;
      }),
    listMoves: () => list(leader, options),
    async evacuationObstacle(leaving) {
      if (!machine.state.sections.topics.counts.isTarget(leaving)) return undefined;
      const lane = options.scheduler.background("housekeeping");
      return await runSliced(lane, evacuationObstacle(view, options.hasRoom, leaving));
    },
    throttleMoves: (bytesPerSecond) =>
      change(async () => {
        checkThrottle(bytesPerSecond);
        await leader.propose({ kind: "throttle-moves", bytesPerSecond });
        logger.info({ bytesPerSecond }, "throttle of moves changed");
      }),
  };
}

async function list(leader: MetadataLeader, options: Options): ReturnType<MovesAdmin["listMoves"]> {
  const { view, machine, reportMoves, hasRoom } = options;
  // A former controller could report that no moves are left, and a caller would switch a broker off.
  await leader.check().readIndex();
  const reports = await collectReports({ view, reportMoves }, machine.state.sections.topics.moving);
  const { topics, moves: section } = machine.state.sections;
  const surroundings = { view, hasRoom, isPaused: pausedRebuilds(view) };
  const moves = [...topics.moving].flatMap((id) => {
    const found = topics.partitionOf(id);
    return found === undefined ? [] : describeMove(found, reports.get(id), surroundings);
  });
  moves.sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1));
  return { moves, bytesPerSecond: section.bytesPerSecond };
}

export function* inCommands<Item>(items: readonly Item[]): Iterable<readonly Item[]> {
  for (let at = 0; at < items.length; at += MOVES_PER_COMMAND) yield items.slice(at, at + MOVES_PER_COMMAND);
}

function replicaSetOf(view: Options["view"], at: TopicPartition): ReplicaSetId {
  const topic = topicOf(view, at.topic);
  const partition = topic.assignments[at.partition];
  if (partition === undefined) throw partitionNotFound(at.topic, at.partition, topic.partitions);
  return partition.replicaSetId;
}

function targetOf(view: Options["view"], { target, topicId: plannedId, ...at }: MoveRequest): MoveTarget {
  const { replicas, topicId } = topicOf(view, at.topic);
  if (plannedId !== undefined && plannedId !== topicId) {
    throw new QuireError(
      "TOPIC_NOT_FOUND",
      `topic "${at.topic}" was deleted and created again after the plan was made; make a new plan`,
      {
        details: { topic: at.topic },
      },
    );
  }
  const replicaSetId = replicaSetOf(view, at);
  const refuse = (why: string): never => {
    const description = `${at.topic}/${at.partition} cannot move to brokers ${target.join(", ")}: ${why}`;
    throw new QuireError("INVALID_FIELD", description, {
      details: { ...at },
      fields: [{ field: "target", description }],
    });
  };
  if (target.length !== replicas || new Set(target).size !== replicas) {
    refuse(
      `name ${replicas} different brokers, one for each replica, ` +
        'or change the number with "quire topic update --replicas"',
    );
  }
  for (const nodeId of target) {
    const broker = view.broker(nodeId);
    if (broker === undefined) refuse(`the cluster has no broker ${nodeId}; "quire cluster status" lists its brokers`);
    const hasReplica = view.partition(at)?.replicas.some((replica) => replica.nodeId === nodeId);
    if (broker?.state === "leaving" && !hasReplica) refuse(`broker ${nodeId} is being removed; choose another broker`);
  }
  return { replicaSetId, target };
}

function checkThrottle(bytesPerSecond: number): void {
  if (bytesPerSecond === 0 || (Number.isSafeInteger(bytesPerSecond) && bytesPerSecond >= BYTES_PER_SECOND_MIN)) return;
  const description =
    `the throttle is ${bytesPerSecond} bytes per second; ` +
    `it must be a whole number of at least ${BYTES_PER_SECOND_MIN}, or 0 for no throttle`;
  throw new QuireError("INVALID_FIELD", description, { fields: [{ field: "bytes_per_second", description }] });
}
