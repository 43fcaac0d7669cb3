import type { NodeId } from "../../../base/ids.ts";
import type { LocalView } from "../../../core/cluster/local-view.ts";
import type { Contact } from "../../../core/cluster/rebuild/count-absence.ts";
import { brokersOnly } from "../needs.ts";
import type { AskBroker } from "../peers/peer-call.ts";
import type { Peers } from "../peers/peers.ts";

interface ContactsRequest {
  readonly about: readonly NodeId[];
}

/** Defines the request with which the controller asks a broker when it last had a link to other brokers. */
export const defineContacts = (
  peers: Peers,
  view: Pick<LocalView, "isAlive" | "downForMs">,
): AskBroker<ContactsRequest, readonly Contact[]> =>
  peers.defineForBrokers<ContactsRequest, readonly Contact[]>({
    kind: "contacts",
    writes: false,
    needs: brokersOnly,
    answer: ({ about }) =>
      about.flatMap((nodeId) => {
        const isLinked = view.isAlive(nodeId);
        const agoMs = isLinked ? 0 : view.downForMs(nodeId);
        return agoMs === undefined ? [] : { nodeId, isLinked, agoMs };
      }),
  });
