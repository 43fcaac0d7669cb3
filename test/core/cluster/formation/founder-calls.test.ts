import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../../../src/base/ports.ts";
import { encodeFoundingRecord } from "../../../../src/core/cluster/formation/cluster-membership.ts";
import { decideFormation } from "../../../../src/core/cluster/formation/formation-plan.ts";
import type { ProbeAnswer } from "../../../../src/core/cluster/formation/formation-types.ts";
import { FounderCalls } from "../../../../src/core/cluster/formation/founder-calls.ts";
import { MetadataState } from "../../../../src/core/cluster/metadata/metadata-state.ts";
import { FakeView } from "../../../support/fake-view.ts";
import { broker, founding, node } from "../examples.ts";
import { ManualClock } from "../manual-clock.ts";

const record = founding(1);
const formed: ProbeAnswer = {
  broker: broker(4),
  featureLevel: 1,
  state: "formed",
  founders: "",
  foundingRecord: encodeFoundingRecord(record),
};

test("a called broker joins only with the peers of the caller's cluster, and founds none in any case", () => {
  const stepOf = (self: number, answer: ProbeAnswer | undefined): string => {
    const caller = { peerAddress: "host4:9801", nodeId: undefined, answer };
    const step = decideFormation({ self: broker(self, "new disk"), peers: [broker(self)], probed: [], caller });
    return step.kind === "problem" ? step.why : step.kind;
  };
  assert.equal(stepOf(1, formed), "join");
  assert.match(
    stepOf(2, formed),
    /host4:9801 has called .* founded with the peers 1@host1:9801.* set join .* newCluster: true$/,
  );
  assert.match(stepOf(1, undefined), /does not answer now/);
});

test("a cluster calls only while no founder is connected, and warns once of a second cluster", async () => {
  const clock = new ManualClock();
  const view = new FakeView(2);
  const founder = view.broker(node(1)) ?? assert.fail();
  const warnings: string[] = [];
  let calls = 0;
  view.controller = undefined;
  new FounderCalls({
    ...{ view, founders: () => [founder], peerList: record.peerList, intervalMs: 500, clock },
    logger: { ...silentLogger, warn: (_fields, message) => void warnings.push(message) },
    async call() {
      calls += 1;
      return { ...formed, founders: record.peerList, clusterId: "second" };
    },
  });
  assert.equal(clock.timers, 0);

  view.setAlive(1, false);
  await clock.advance(1_000);
  view.setAlive(1, true);
  assert.deepEqual([calls, warnings.length, clock.timers], [2, 1, 0]);
});

test("the metadata keeps the last address of a removed founder, but not in a log from below level 9", () => {
  const addressAt = (featureLevel: number): string | undefined => {
    const state = new MetadataState({ ...record, featureLevel });
    state.apply({ kind: "register-broker", broker: { ...broker(1), peerAddress: "moved:9801" }, featureLevel });
    state.apply({ kind: "register-broker", broker: broker(2), featureLevel });
    state.apply({ kind: "set-broker-state", nodeId: node(1), state: "leaving" });
    state.apply({ kind: "set-metadata-voters", voters: [node(2)] });
    state.apply({ kind: "remove-broker", nodeId: node(1) });
    const restored = new MetadataState(state.founding);
    restored.restore(state.snapshot());
    return restored.sections.brokers.founders[0]?.peerAddress;
  };
  assert.deepEqual([addressAt(9), addressAt(8)], ["moved:9801", "host1:9801"]);
});
