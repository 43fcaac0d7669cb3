import { QuireError } from "../../../base/errors.ts";
import type { NodeId } from "../../../base/ids.ts";
import { isLost } from "../lost-broker.ts";
import type { ClusterView } from "../view.ts";

/**
 * Checks the brokers that a caller has chosen for new partitions.
 *
 * @throws QuireError INVALID_FIELD for the field `placements`
 */
export function checkChosenPlacements(
  placements: readonly (readonly NodeId[])[],
  { partitions, replicas }: { readonly partitions: number; readonly replicas: number },
  view: Pick<ClusterView, "broker">,
): void {
  if (placements.length !== partitions)
    refuse(`brokers are named for ${placements.length} partitions; name them for all ${partitions} new ones`);
  for (const nodes of placements) {
    if (nodes.length !== replicas || new Set(nodes).size !== replicas)
      refuse(`each partition needs ${replicas} different brokers`);
    for (const nodeId of nodes) {
      const broker = view.broker(nodeId);
      if (broker === undefined || broker.state === "leaving" || isLost(broker))
        refuse(`broker ${nodeId} is not in the cluster, or leaves it; name another`);
    }
  }
}

function refuse(description: string): never {
  throw new QuireError("INVALID_FIELD", description, { fields: [{ field: "placements", description }] });
}
