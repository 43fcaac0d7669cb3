import assert from "node:assert/strict";
import { type DialPipe, Peers } from "../../src/server/routing/peers/peers.ts";
import { FakeClock } from "./fake-clock.ts";
import { FakeView } from "./fake-view.ts";

export const noPipes: DialPipe = () => assert.fail("this broker opens no streams to others");

/** The `Peers` of a broker that is in charge of everything. */
export const localPeers = (): Peers =>
  new Peers({
    view: new FakeView(1),
    clock: new FakeClock(),
    dialPipe: noPipes,
    forwarder: {
      run: (_call, { local }) => local(),
      runAt: (_nodeId, _call, { local }) => local(),
      runEach: (_call, { items, local }) => Promise.all(items.map(local)),
    },
  });
