/** The controller's part of the requests that start, list and cancel moves. */

import type { NodeId } from "../../../base/ids.ts";
import type { MoveProgress, MoveRequest, MovesAdmin } from "../../../core/cluster/move-info.ts";
import type { ClusterView, TopicPartition } from "../../../core/cluster/view.ts";
import type { OperationsAdmin } from "./operations-admin.ts";

/** An undefined field selects all topics, or all partitions. */
export interface MoveSelection {
  readonly topic: string | undefined;
  readonly partition: number | undefined;
}

export interface MoveTotals {
  readonly moves: number;
  readonly missingBytes: number;
  readonly obstacles: readonly string[];
}

export interface MovePage {
  readonly moves: readonly MoveProgress[];
  readonly hasMore: boolean;
  readonly totals: MoveTotals;
  readonly bytesPerSecond: number;
}

const OBSTACLES_MAX = 5;

export const totalsOf = (moves: readonly MoveProgress[], otherObstacles: readonly string[] = []): MoveTotals => ({
  moves: moves.length,
  missingBytes: moves.reduce((sum, { bytes }) => sum + (bytes?.missing ?? 0), 0),
  obstacles: [...new Set([...otherObstacles, ...moves.flatMap(({ obstacle }) => obstacle ?? [])])].slice(
    0,
    OBSTACLES_MAX,
  ),
});

const selected = (moves: readonly MoveProgress[], { topic, partition }: MoveSelection): readonly MoveProgress[] =>
  moves.filter((move) => (topic ?? move.topic) === move.topic && (partition ?? move.partition) === move.partition);

export function movePage(
  { moves, bytesPerSecond }: Awaited<ReturnType<MovesAdmin["listMoves"]>>,
  {
    after,
    count,
    ...selection
  }: MoveSelection & { readonly after: TopicPartition | undefined; readonly count: number },
): MovePage {
  const all = selected(moves, selection);
  const rest =
    after === undefined
      ? all
      : all.filter(
          ({ topic, partition }) => topic > after.topic || (topic === after.topic && partition > after.partition),
        );
  return { moves: rest.slice(0, count), hasMore: rest.length > count, totals: totalsOf(all), bytesPerSecond };
}

/** Starts the moves, and pins or unpins their partitions. */
export async function startMoves(
  { view, operationsAdmin: admin }: { readonly view: ClusterView; readonly operationsAdmin: OperationsAdmin },
  { moves, pin }: { readonly moves: readonly MoveRequest[]; readonly pin: boolean },
): Promise<void> {
  await admin.startMoves(moves);
  const { pinned } = admin.balanceNotes();
  const changed = moves
    .flatMap((move) => view.partition(move)?.replicaSetId ?? [])
    .filter((id) => pinned.has(id) !== pin);
  if (changed.length > 0) await admin.changeBalanceNotes(pin ? { pin: changed } : { unpin: changed });
}

/**
 * Cancels the selected moves. The cluster's automatic plans are declined first, because they would otherwise start
 * these moves again.
 */
export async function cancelMoves(
  {
    view,
    operationsAdmin: admin,
  }: { readonly view: Pick<ClusterView, "broker">; readonly operationsAdmin: OperationsAdmin },
  selection: MoveSelection,
): Promise<{ readonly cancelled: number; readonly continuing: number }> {
  const moves = selected((await admin.listMoves()).moves, selection);
  if (moves.length === 0) return { cancelled: 0, continuing: 0 };
  // Moves that change the number of replicas or empty a leaving broker continue, so they decline nothing.
  const ending = moves.filter(
    ({ present, target }) =>
      present.length === target.length && present.every((nodeId) => view.broker(nodeId)?.state !== "leaving"),
  );
  const onlyIn = (side: "target" | "present", other: "target" | "present"): NodeId[] => [
    ...new Set(ending.flatMap((move) => move[side].filter((nodeId) => !move[other].includes(nodeId)))),
  ];
  await admin.changeBalanceNotes({ served: onlyIn("target", "present"), declineReliefs: onlyIn("present", "target") });
  const cancelled = await admin.cancelMoves(
    selection.topic === undefined ? "all" : moves.map(({ topic, partition }) => ({ topic, partition })),
  );
  return { cancelled, continuing: Math.max(0, moves.length - cancelled) };
}
