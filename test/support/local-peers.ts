import assert from "node:assert/strict";
import { NEWEST_FEATURE_LEVEL } from "../../src/base/feature-level.js";
import { type DialPipe, Peers } from "../../src/server/routing/peers/peers.js";
import { FakeClock } from "./fake-clock.js";
import { FakeView } from "./fake-view.js";

export const noPipes: DialPipe = () => assert.fail("this broker opens no streams to others");

/** The `Peers` of a broker that is in charge of everything. */
export const localPeers = (): Peers =>
  new Peers({
    view: Object.assign(new FakeView(1), { featureLevel: NEWEST_FEATURE_LEVEL }),
    clock: new FakeClock(),
    dialPipe: noPipes,
    forwarder: {
      run: (_call, { local }) => local(),
      runAt: (_nodeId, _call, { local }) => local(),
      runEach: (_call, { items, local }) => Promise.all(items.map(local)),
    },
  });
