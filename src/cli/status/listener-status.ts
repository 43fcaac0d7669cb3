/** What `quire cluster status` says about the listeners of the brokers. */

import type { NamedListener } from "../../base/settings/protocol-settings.ts";
import type { ClusterDescription } from "../../client/index.ts";
import { allListeners } from "../../node/settings.ts";
import { clientsOf } from "../../server/config/listeners.ts";

type Described = ClusterDescription["brokers"][number];
type Broker = Pick<Described, "nodeId" | "listeners"> & Partial<Pick<Described, "alive" | "incompleteReplicas">>;

/**
 * A broker registers its listeners only after it has opened its replicas and has current metadata. Until then, a
 * missing address says nothing about its settings. The status already names such a broker as down or incomplete.
 */
const mayBeStarting = ({ alive, incompleteReplicas = 0 }: Broker): boolean => alive === false || incompleteReplicas > 0;

/** Returns the protocols that at least one broker serves, including those of a newer release. Each gets a column. */
export const servedProtocols = (brokers: readonly Broker[]): string[] =>
  [...new Set(brokers.flatMap((broker) => Object.keys(broker.listeners ?? {})))].sort();

/** Returns a sentence for each reason why the clients of a served protocol cannot use the cluster. */
export function listenerAdvice(brokers: readonly Broker[]): string[] {
  const served = servedProtocols(brokers);
  return allListeners
    .filter((row) => row.clientsFindLeaders && served.includes(row.name))
    .flatMap((row) => unreachableLeaders(row, brokers));
}

function unreachableLeaders(row: NamedListener, brokers: readonly Broker[]): string[] {
  const addressOf = (broker: Broker): string | undefined => broker.listeners?.[row.name];
  const known = brokers.filter((broker) => addressOf(broker) !== undefined || !mayBeStarting(broker));
  return [...new Set(known.map(addressOf))].flatMap((address) => {
    const ids = known.filter((broker) => addressOf(broker) === address).map(({ nodeId }) => nodeId);
    const named = ids.join(", ");
    if (address === undefined)
      return [
        `${clientsOf(row)} cannot reach the partitions that these brokers lead: ${named}. ` +
          `Set ${row.settingNames.listen} on them too, unless they have only just started with it.`,
      ];
    if (ids.length === 1) return [];
    return [
      `${clientsOf(row)} reach only one of the brokers ${named}, which all advertise ${address}. ` +
        `Give each its own ${row.settingNames.advertise}.`,
    ];
  });
}
