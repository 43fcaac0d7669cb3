import assert from "node:assert/strict";
import { test } from "node:test";
import { upgradeAdvice } from "../../../src/cli/status/upgrade-advice.ts";
import type { ClusterDescription } from "../../../src/client/index.ts";

const broker = (nodeId: number, featureLevel?: number): ClusterDescription["brokers"][number] => ({
  ...{
    nodeId,
    address: "",
    peerAddress: "",
    rack: "",
    alive: true,
    state: "active" as const,
    incarnation: "",
    replicas: 0,
    leaders: 0,
    incompleteReplicas: 0,
    conditions: [],
  },
  ...(featureLevel !== undefined && { featureLevel }),
});

test("a cluster with the newest level of its brokers needs no upgrade, even if one of them is down", () => {
  assert.deepEqual(upgradeAdvice({ featureLevel: 2, brokers: [broker(1, 2), broker(2)] }), []);
  assert.deepEqual(upgradeAdvice({ featureLevel: 1, brokers: [broker(1), broker(2)] }), []);
});

test("during an upgrade, the advice names the brokers with the earlier release and those that are not connected", () => {
  assert.deepEqual(upgradeAdvice({ featureLevel: 1, brokers: [broker(1, 2), broker(2, 1), broker(3, 1), broker(4)] }), [
    "Upgrade to feature level 2: supported by 1 of 4 brokers.",
    "Next step: restart brokers 2, 3 with the new release, one at a time.",
    "Not connected, so its level is unknown: broker 4.",
  ]);
});

test("once every broker supports the new level, the advice is to finish the upgrade", () => {
  const [, step = ""] = upgradeAdvice({ featureLevel: 1, brokers: [broker(1, 2), broker(2, 2)] });
  assert.match(step, /^Last step: quire cluster upgrade\./);
});
