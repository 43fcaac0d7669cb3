import { QuireError } from "../../../base/errors.ts";
import type { NodeId } from "../../../base/ids.ts";
import { limits } from "../../../base/limits.ts";

/** An item of the setting `peers`, which lists the founders of a cluster. */
export interface FoundingPeer {
  readonly nodeId: NodeId;
  /** `host:port` */
  readonly peerAddress: string;
}

/** Returns the peer list as text, sorted by node id, so that brokers can compare their lists. */
export const canonicalPeerList = (peers: readonly FoundingPeer[]): string =>
  [...peers]
    .sort((a, b) => a.nodeId - b.nodeId)
    .map(({ nodeId, peerAddress }) => `${nodeId}@${peerAddress}`)
    .join(",");

/**
 * @throws QuireError INVALID_SETTING if the list is too long, contains a node id or an address twice, or lacks the
 *   broker `self`
 */
export function checkPeerList(peers: readonly FoundingPeer[], self: NodeId): void {
  const refuse = (why: string): never => {
    throw new QuireError("INVALID_SETTING", `peers: ${why}`, { details: { setting: "peers" } });
  };
  if (peers.length > limits.replicasPerPartition) {
    refuse(
      `${peers.length} brokers cannot found a cluster; the limit is ${limits.replicasPerPartition}; ` +
        "remove the others from peers, and set join on them instead",
    );
  }
  for (const [at, { nodeId, peerAddress }] of peers.entries()) {
    const twin = peers.slice(0, at).find((other) => other.nodeId === nodeId || other.peerAddress === peerAddress);
    if (twin?.nodeId === nodeId) refuse(`node id ${nodeId} is given to both ${twin.peerAddress} and ${peerAddress}`);
    if (twin !== undefined) refuse(`${peerAddress} is given to both broker ${twin.nodeId} and broker ${nodeId}`);
  }
  if (!peers.some((peer) => peer.nodeId === self))
    refuse(`the list names brokers ${peers.map((peer) => peer.nodeId).join(", ")}, but not this one, ${self}`);
}
