import { capitalized } from "../../../base/text/capitalized.ts";
import type { Absence } from "../../../core/cluster/rebuild/absence.ts";
import { describeAbsence } from "../../../core/cluster/rebuild/describe-absence.ts";
import type { FindProblems } from "./findings.ts";

/** Returns the finder that states, for each absent broker, what happens to its replicas. */
export const rebuildProblems =
  (absences: () => readonly Absence[]): FindProblems =>
  ({ seen }) =>
    absences().map((absence) => {
      const { nodeId, phase } = absence;
      const { summary, remedy } = describeAbsence(absence);
      const kind = phase === "blocked" ? "REBUILD_BLOCKED" : "BROKER_ABSENT";
      return { kind, summary: capitalized(summary), remedy, sinceMs: seen.since(`${kind} ${nodeId}`), nodeId };
    });
