import { toQuireError } from "../base/errors.ts";
import { brokerRemoved } from "../base/refusals.ts";
import type { LocalView } from "../core/cluster/local-view.ts";
import { loggedBrokers } from "../core/cluster/logged-brokers.ts";
import type { MetadataMachine } from "../core/cluster/metadata/metadata-machine.ts";
import type { BrokerInfo } from "../core/cluster/view.ts";
import type { PeerNetwork } from "../core/links/peer-network.ts";
import type { LocalReplicaManager } from "../core/replica/replica-manager.ts";
import type { Replica } from "../core/replica/replica-ports.ts";
import type { BrokerContext } from "./broker-context.ts";
import { peersOf } from "./other-brokers.ts";

interface FollowBrokersParts {
  readonly view: LocalView;
  readonly metadata: MetadataMachine;
  readonly network: PeerNetwork;
  readonly replicas: LocalReplicaManager;
}

/**
 * Keeps a link to each broker in the cluster metadata, forgets removed brokers, and ends this broker when it is removed
 * itself. The returned function must be called with the replica of the metadata when it has started. It adds the
 * brokers that only the replica's log names, until the metadata is current.
 */
export function followBrokers(
  context: BrokerContext,
  { view, metadata, network, replicas }: FollowBrokersParts,
): (replica: Replica) => Promise<void> {
  const { self, config, disk, logger, fatal } = context;
  let logged: readonly BrokerInfo[] = [];
  let known = view.brokers();
  const update = (): void => {
    if (metadata.state.sections.brokers.isRemoved(self.incarnation)) fatal(brokerRemoved(self.nodeId));
    const brokers = [...logged, ...view.brokers()];
    disk.time.locate(self, brokers);
    network.setPeers(peersOf(brokers, config));
    for (const { nodeId } of known) if (view.broker(nodeId) === undefined) replicas.brokerRemoved(nodeId);
    known = view.brokers();
  };
  update();
  metadata.watch((change) => {
    if (change.brokers) update();
  });
  return async (replica) => {
    const found = await loggedBrokers(replica, metadata.state.sections.brokers.all.values()).catch((error: unknown) => {
      // The replica handles a damaged log itself, and the other brokers can still connect to this one.
      logger.info(
        { why: toQuireError(error).message },
        "could not read the addresses of brokers from the log of the metadata",
      );
      return [];
    });
    if (found.length === 0 || view.ready) return;
    logged = found;
    update();
    const unwatch = view.watch(() => {
      if (!view.ready) return;
      unwatch();
      logged = [];
      update();
    });
  };
}
