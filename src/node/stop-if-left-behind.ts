import { QuireError } from "../base/errors.js";
import { decodeFoundingRecord } from "../core/cluster/formation/cluster-membership.js";
import type { BrokerContext } from "./broker-context.js";

/**
 * Asks a broker that has refused a link whether its cluster was recovered from this one, and ends this broker if so.
 * Brokers that return after they were declared lost could otherwise form a quorum of the former cluster, and serve its
 * clients.
 */
export async function stopIfLeftBehind(
  { formationPeers, membership, config, fatal }: BrokerContext,
  peerAddress: string,
): Promise<void> {
  // The link has logged the refusal. A failed probe adds nothing to that.
  const founding = await formationPeers
    .probe(peerAddress)
    .then(({ foundingRecord }) => foundingRecord && decodeFoundingRecord(foundingRecord))
    .catch(() => undefined);
  if (founding?.recoveredFrom?.includes(membership.founding.clusterId) !== true) return;
  fatal(
    new QuireError(
      "CLUSTER_MISMATCH",
      `the broker at ${peerAddress} has recovered the cluster without the data folder ${config.dataFolder}, ` +
        "which can never rejoin; start this broker with an empty folder, or, if it is a survivor of that recovery, " +
        "run the same quire doctor recover here",
      { details: { clusterId: founding.clusterId } },
    ),
  );
}
