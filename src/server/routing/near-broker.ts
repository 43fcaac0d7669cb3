import type { NodeId } from "../../base/ids.ts";
import type { ReadTarget } from "../../core/broker/data-plane-port.ts";
import { nearFollower } from "../../core/broker/read/follower-reads.ts";
import type { ClusterView } from "../../core/cluster/view.ts";

/**
 * Returns the follower from which this broker reads for a client, or undefined for the leader. The records of a broker
 * outside the client's rack cross racks anyway.
 */
export function nearBroker(view: ClusterView, at: ReadTarget): NodeId | undefined {
  if (at.rack === undefined || view.broker(view.self)?.rack !== at.rack) return undefined;
  const partition = view.partition(at);
  return partition && nearFollower(view, partition, at.rack);
}
