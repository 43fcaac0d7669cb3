import { QuireError, toQuireError } from "../base/errors.ts";
import type { FormationPeers } from "../core/cluster/formation/formation-types.ts";
import { isLost } from "../core/cluster/lost-broker.ts";
import type { BrokerInfo, ClusterView } from "../core/cluster/view.ts";
import type { Peer } from "../core/links/peer-network.ts";
import type { Config } from "../server/config/settings.ts";

/**
 * Returns the brokers of the cluster, with their addresses from the cluster metadata and from the configuration. The
 * addresses in the metadata can be outdated: until the log of the metadata is replayed, they are the founders' first
 * addresses. If the addresses of all brokers have changed, the metadata cannot be updated until the brokers have found
 * each other.
 *
 * Brokers that a recovery has declared lost are left out. Cluster time would otherwise wait for a majority of clocks
 * that does not exist.
 */
export function peersOf(all: readonly BrokerInfo[], { peers }: Pick<Config, "peers">): Peer[] {
  const brokers = all.filter((broker) => !isLost(broker));
  return [...new Set(brokers.map(({ nodeId }) => nodeId))].map((nodeId) => {
    const registered = brokers.filter((broker) => broker.nodeId === nodeId).map((broker) => broker.peerAddress);
    const configured = peers.filter((peer) => peer.nodeId === nodeId).map((peer) => peer.address);
    return { nodeId, addresses: [...registered, ...configured] };
  });
}

interface Surroundings {
  readonly view: Pick<ClusterView, "clusterId" | "brokers">;
  readonly config: Pick<Config, "join" | "peers">;
  readonly formationPeers: Pick<FormationPeers, "probe" | "register">;
}

/**
 * Registers this broker through another broker. Tries the known addresses one after the other until the registration
 * succeeds.
 *
 * @throws QuireError BROKER_REMOVED, the error of the last attempt, or BROKER_UNREACHABLE if no broker of this cluster
 *   is known
 */
export async function registerElsewhere(
  broker: BrokerInfo,
  { view, config, formationPeers }: Surroundings,
): Promise<void> {
  const known = [...config.join, ...peersOf(view.brokers(), config).flatMap(({ addresses }) => addresses)];
  const others = [...new Set(known)].filter((address) => address !== broker.peerAddress);
  let failure: unknown;
  for (const address of others) {
    try {
      // A registration names no cluster. Another cluster at a former address would take this broker for a new member,
      // or for a new disk of its own broker.
      const { clusterId } = await formationPeers.probe(address);
      if (clusterId !== view.clusterId) continue;
      await formationPeers.register(address, broker);
      return;
    } catch (error) {
      if (toQuireError(error).reason === "BROKER_REMOVED") throw error;
      failure = error;
    }
  }
  throw failure ?? new QuireError("BROKER_UNREACHABLE", "no other broker is known");
}
