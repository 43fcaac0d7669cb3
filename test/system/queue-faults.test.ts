import assert from "node:assert/strict";
import { test } from "node:test";
import { measureQueueFaults } from "../faults/kill-loops/queues.js";
import { TestCluster } from "./test-cluster.js";

test("while workers and brokers are killed and paused in turn, every job is finished once, and every repeated call has its reason", async () => {
  await using cluster = await TestCluster.start({ flags: ["--retention-check-ms", "1000"] });
  const figures: string[] = [];

  const isAccountedFor = await measureQueueFaults(cluster, await cluster.connect(), {
    minutes: 0.3,
    printFigure: (name, value) => figures.push(`${name}: ${value}`),
  });

  assert.ok(isAccountedFor, figures.join("\n"));
});
