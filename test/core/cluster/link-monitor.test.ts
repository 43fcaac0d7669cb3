import assert from "node:assert/strict";
import { test } from "node:test";
import type { LinkHealth, LinkReport } from "../../../src/base/cluster/link-health.ts";
import { nodeId } from "../../../src/base/ids.ts";
import { LinkMonitor, type LinkMonitorOptions } from "../../../src/core/cluster/link-monitor.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { recordingLogger } from "../../support/recording-logger.ts";

/** Starts the monitor of broker 1. */
function startMonitor(known: readonly number[], isAlive: (id: number) => boolean) {
  const healths = new Map<number, LinkHealth>();
  const announced: LinkReport[] = [];
  let listener = () => {};
  const view = {
    self: 1,
    brokers: () => known.map((id) => ({ nodeId: id })),
    isAlive,
    linkHealthOf: (id: number) => healths.get(id) ?? "intact",
    onLinkHealth: (id: number, health: LinkHealth) => healths.set(id, health),
    watch: (given: () => void) => {
      listener = given;
      return () => {};
    },
  } as unknown as LinkMonitorOptions["view"];
  const clock = new FakeClock();
  const announce = (report: LinkReport) => void announced.push(report);
  const monitor = new LinkMonitor({ view, announce, clock, logger: recordingLogger([]), electionTimeoutMs: 100 });
  monitor.start();
  return { monitor, clock, healths, announced, viewChanged: () => listener() };
}

test("a broker notices a broken link to a broker that it learns of after the reports of the others", () => {
  const known = [1, 2];
  const { monitor, clock, healths, viewChanged } = startMonitor(known, (id) => id !== 3);
  monitor.onReport(nodeId(2), { connectedNodeIds: [1, 3], health: "intact" });

  known.push(3);
  viewChanged();
  clock.advance(200);

  assert.equal(healths.get(1), "partial");
});

test("in a large cluster, links that come up together are announced once, and a broken one is still noticed", () => {
  const known = Array.from({ length: 100 }, (_, at) => at + 1);
  let lastAlive = 1;
  const { monitor, clock, healths, announced, viewChanged } = startMonitor(known, (id) => id <= lastAlive);
  for (const id of known.slice(1, -1)) {
    lastAlive = id;
    viewChanged();
    monitor.onReport(nodeId(id), { connectedNodeIds: known.filter((other) => other !== id), health: "intact" });
  }
  clock.advance(25);
  assert.deepEqual(
    announced.map(({ connectedNodeIds }) => connectedNodeIds.length),
    [98],
  );

  clock.advance(150);
  assert.equal(healths.get(1), "partial");
});
