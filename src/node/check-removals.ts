import { nodeId as asNodeId } from "../base/ids.ts";
import { checkDomainsStay, checkEnoughStay } from "../core/cluster/metadata/check-leaving.ts";

/** The number of metadata voters that a cluster has at least, if it has that many machines. */
const VOTERS = 3;

export interface Removal {
  readonly nodeId: number;
  readonly options: { readonly successor?: number; readonly allowFewerDomains: boolean };
}

interface DescribedBroker {
  readonly nodeId: number;
  readonly state: string;
  readonly rack: string;
  readonly machine?: string;
}

/**
 * Applies the controller's checks to all removals before the first one begins. The controller sees one at a time, and
 * would refuse only the last broker of the machine.
 *
 * @throws QuireError NOT_ENOUGH_BROKERS
 */
export function checkRemovals(
  removals: readonly Removal[],
  cluster: {
    readonly brokers: readonly DescribedBroker[];
    readonly topics: readonly { readonly name: string; readonly replicas: number }[];
  },
): void {
  const { topics } = cluster;
  let brokers = cluster.brokers
    .filter(({ state }) => state !== "leaving")
    .map(({ nodeId, rack, machine }) => ({
      nodeId: asNodeId(nodeId),
      rack,
      ...(machine !== undefined && { machine }),
    }));
  for (const { nodeId, options } of removals) {
    checkEnoughStay(asNodeId(nodeId), brokers, topics);
    if (!options.allowFewerDomains) checkDomainsStay(asNodeId(nodeId), { brokers, topics, voters: VOTERS });
    brokers = brokers.filter((broker) => broker.nodeId !== nodeId);
  }
}
