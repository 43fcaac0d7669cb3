import type { Metrics } from "../base/ports.ts";
import type { MoveProgress, MovesAdmin } from "../core/cluster/move-info.ts";
import type { Absence } from "../core/cluster/rebuild/absence.ts";
import type { ClusterView } from "../core/cluster/view.ts";

/**
 * Registers the metrics of moves and of the states of brokers. Only the controller exports the moves. They are those of
 * the previous reading, because metrics are read without waiting.
 */
export function addMoveGauges(metrics: Metrics, view: ClusterView, admin: Pick<MovesAdmin, "listMoves">): void {
  let latest: readonly MoveProgress[] | undefined;
  let isAsking = false;
  const moves = (): readonly MoveProgress[] | undefined => {
    if (view.controller !== view.self) latest = undefined;
    else if (!isAsking) {
      isAsking = true;
      const answered = (list: readonly MoveProgress[] | undefined): void => {
        latest = list;
        isAsking = false;
      };
      admin.listMoves().then(
        (list) => answered(list.moves),
        () => answered(undefined),
      );
    }
    return latest;
  };
  metrics.gauge("quire_moves", (report) => {
    const all = moves();
    if (all === undefined) return;
    for (const phase of ["waiting", "copying", "switching"])
      report(all.filter((move) => move.phase === phase).length, { phase });
  });
  metrics.gauge("quire_moves_blocked", (report) => {
    const blocked = moves()?.filter(({ obstacle }) => obstacle !== undefined);
    if (blocked !== undefined) report(blocked.length, {});
  });
  metrics.gauge("quire_moves_missing_bytes", (report) => {
    const missing = moves()?.reduce((sum, { bytes }) => sum + (bytes?.missing ?? 0), 0);
    if (missing !== undefined) report(missing, {});
  });
  metrics.gauge("quire_brokers_inactive", (report) => {
    for (const state of ["drained", "leaving"])
      report(view.brokers().filter((broker) => broker.state === state).length, { state });
  });
}

/** Registers the metrics of absent brokers. Only the controller exports them. */
export function addRebuildGauges(metrics: Metrics, view: ClusterView, absences: () => readonly Absence[]): void {
  const own = (): readonly Absence[] => (view.controller === view.self ? absences() : []);
  metrics.gauge("quire_rebuild_phase", (report) => {
    for (const { nodeId, phase } of own()) report(1, { broker: String(nodeId), phase });
  });
  metrics.gauge("quire_rebuild_wait_seconds", (report) => {
    for (const { nodeId, countedMs, delayMs } of own())
      report((delayMs - countedMs) / 1_000, { broker: String(nodeId) });
  });
  metrics.gauge("quire_rebuild_obstacle", (report) => {
    for (const { nodeId, obstacles } of own())
      for (const { reason } of obstacles) report(1, { broker: String(nodeId), reason });
  });
}
