import { NEWEST_FEATURE_LEVEL } from "../../src/base/feature-level.js";
import { nodeId } from "../../src/base/ids.js";
import { Peers } from "../../src/server/routing/peers/peers.js";

/** The `Peers` of a broker that is in charge of everything. */
export const localPeers = (): Peers =>
  new Peers({
    view: { self: nodeId(1), ready: true, featureLevel: NEWEST_FEATURE_LEVEL },
    forwarder: {
      run: (_call, { local }) => local(),
      runAt: (_nodeId, _call, { local }) => local(),
      runEach: (_call, { items, local }) => Promise.all(items.map(local)),
    },
  });
