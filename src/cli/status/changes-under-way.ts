import type { ClusterDescription } from "../../client/index.ts";
import { plural } from "../output/print.ts";

/**
 * Describes the brokers that are drained or leaving, and the moves, each with the command that continues from there.
 */
export function changesUnderWay({ brokers, movingPartitions }: ClusterDescription): string[] {
  const lines = brokers.flatMap(({ nodeId, state }) => {
    if (state === "drained") return `Broker ${nodeId} is drained. To let it lead again: quire broker resume ${nodeId}`;
    return state === "leaving"
      ? `Broker ${nodeId} is leaving. To wait until it may be switched off: quire broker remove ${nodeId}`
      : [];
  });
  if (movingPartitions > 0)
    lines.push(
      `${plural(movingPartitions, "partition")} ${movingPartitions === 1 ? "is" : "are"} moving: quire move list`,
    );
  return lines;
}
