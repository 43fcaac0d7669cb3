import { unreachable } from "../../../base/assert.ts";
import { features, supports } from "../../../base/feature-level.ts";
import { formatDuration, plural } from "../../../base/text/format.ts";
import type { ClusterView } from "../view.ts";
import type { Absence } from "./absence.ts";
import { downBrokers } from "./count-absence.ts";
import { lowFeatureLevel } from "./obstacles.ts";

/** Describes an absence for the log and for problems. Both texts lack a final dot. */
export function describeAbsence(absence: Absence): { readonly summary: string; readonly remedy: string } {
  const { nodeId, phase, obstacles } = absence;
  const replicas = `the replicas of broker ${nodeId}`;
  const why = obstacles.map((obstacle) => obstacle.why).join(", and ");
  const rest = why === "" ? "" : `; the rebuild will be incomplete, because ${why}`;
  const remedy = obstacles[0]?.remedy;
  switch (phase) {
    case "waiting": {
      const left = formatDuration(absence.delayMs - absence.countedMs);
      return {
        summary: `the rebuild of ${replicas} begins in ${left}, unless the broker returns${rest}`,
        remedy: remedy ?? `Start the broker. If it is down for maintenance, run \`quire broker drain ${nodeId}\``,
      };
    }
    case "held":
    case "blocked":
      return { summary: `the rebuild of ${replicas} waits, because ${why}`, remedy: remedy ?? "" };
    case "rebuilding":
      return {
        summary: `${replicas} are being rebuilt on other brokers, with ${plural(absence.moves, "partition")} to go${rest}`,
        remedy: remedy ?? "Restart no other broker until `quire move list --wait` returns",
      };
    case "rebuilt":
      return {
        summary: `no replica depends on broker ${nodeId} any more, but no other machine is rebuilt while it is down`,
        remedy: `Start the broker, or run \`quire broker remove ${nodeId}\``,
      };
    default:
      return unreachable(phase);
  }
}

/**
 * Returns the absences to show. Below `features.rebuild` the metadata has none, so they are derived from this broker's
 * links and its own `delayMs`. Without a controller the notes are out of date, and no rebuild can happen.
 */
export function shownAbsences(
  view: Pick<ClusterView, "brokers" | "isAlive" | "controller" | "featureLevel">,
  noted: readonly Absence[],
  delayMs: number,
): readonly Absence[] {
  if (view.controller === undefined) return [];
  if (supports(view, features.rebuild) || delayMs === 0) return noted;
  const obstacles = [lowFeatureLevel(view.featureLevel)];
  return downBrokers(view)
    .filter(({ state }) => state === undefined)
    .map(({ nodeId }) => ({ nodeId, countedMs: 0, delayMs, phase: "blocked", moves: 0, obstacles }));
}
