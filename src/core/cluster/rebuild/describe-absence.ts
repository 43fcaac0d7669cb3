import { unreachable } from "../../../base/assert.ts";
import { formatDuration, plural } from "../../../base/text/format.ts";
import type { Absence } from "./absence.ts";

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
