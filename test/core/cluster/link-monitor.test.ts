import assert from "node:assert/strict";
import { test } from "node:test";
import type { LinkHealth } from "../../../src/base/cluster/link-health.js";
import { nodeId } from "../../../src/base/ids.js";
import { LinkMonitor, type LinkMonitorOptions } from "../../../src/core/cluster/link-monitor.js";
import { FakeClock } from "../../support/fake-clock.js";
import { recordingLogger } from "../../support/recording-logger.js";

test("a broker notices a broken link to a broker that it learns of after the reports of the others", () => {
  const known = [1, 2];
  const healths = new Map<number, LinkHealth>();
  let viewChanged = () => {};
  const view = {
    self: 1,
    brokers: () => known.map((id) => ({ nodeId: id })),
    isAlive: (id: number) => id !== 3,
    linkHealthOf: (id: number) => healths.get(id) ?? "intact",
    onLinkHealth: (id: number, health: LinkHealth) => healths.set(id, health),
    watch: (listener: () => void) => {
      viewChanged = listener;
      return () => {};
    },
  } as unknown as LinkMonitorOptions["view"];
  const clock = new FakeClock();
  const monitor = new LinkMonitor({ view, announce() {}, clock, logger: recordingLogger([]), electionTimeoutMs: 100 });
  monitor.start();
  monitor.onReport(nodeId(2), { connectedNodeIds: [1, 3], health: "intact" });

  known.push(3);
  viewChanged();
  clock.advance(200);

  assert.equal(healths.get(1), "partial");
});
