import { murmur2 } from "../../../base/algorithms/murmur2.ts";
import type { NodeId } from "../../../base/ids.ts";
import type { GroupInfo } from "../../cluster/group-info.ts";
import { type HealthView, isAvoided, isFit } from "../../cluster/is-avoided.ts";
import type { ClusterView } from "../../cluster/view.ts";

/**
 * A broker with a hung or failing disk stops following the metadata, so its groups move like those of a dead one. So do
 * the groups at the end of a broken link, because the other end could not relay its members there.
 */
export function mayCoordinate(view: HealthView, id: NodeId): boolean {
  if (!view.isAlive(id)) return false;
  if (isFit(view, id)) return true;
  if (isAvoided(view, id)) return false;
  return view.linkHealthOf(id) === "intact" || !view.brokers().some(({ nodeId }) => isFit(view, nodeId));
}

/**
 * Chooses a group's coordinator: the current one if it may still coordinate, otherwise the first live broker by
 * rendezvous hashing.
 * @param without a broker that is stopping and must not be chosen
 * @returns undefined if no broker can be chosen
 */
export function chooseCoordinator(
  view: ClusterView,
  name: string,
  group: GroupInfo | undefined,
  without?: NodeId,
): NodeId | undefined {
  if (group !== undefined && group.coordinator !== without && mayCoordinate(view, group.coordinator))
    return group.coordinator;
  return firstAlive(view, name, without);
}

/**
 * Chooses a live broker by rendezvous hashing (Thaler and Ravishankar, 1998), which spreads groups evenly over the
 * brokers. When a broker stops, only its groups move. A drained or leaving broker is chosen only if no other broker is
 * alive.
 */
function firstAlive(view: ClusterView, name: string, without: NodeId | undefined): NodeId | undefined {
  let first: NodeId | undefined;
  let highest = -1;
  for (const { nodeId, state } of view.brokers()) {
    if (nodeId === without || !mayCoordinate(view, nodeId)) continue;
    const weight = (murmur2(Buffer.from(`${nodeId}/${name}`)) >>> 0) + (state === undefined ? 2 ** 32 : 0);
    if (weight > highest) {
      first = nodeId;
      highest = weight;
    }
  }
  return first;
}
