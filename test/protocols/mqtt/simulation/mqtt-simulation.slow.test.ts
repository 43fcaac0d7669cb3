import assert from "node:assert/strict";
import { test } from "node:test";
import { ClusterSimulation } from "../../../simulation/run/cluster-simulation.ts";

const RUN = { seed: 7, mode: "within", minutes: 0.5 } as const;

test("a run with MQTT devices repeats too, and has resumed sessions", async () => {
  const run = { ...RUN, seed: 1, minutes: 0.1, protocol: "mqtt" };
  const [first, again] = [
    await new ClusterSimulation(run).run(),
    await new ClusterSimulation({ ...run, linesMax: 100 }).run(),
  ];

  assert.equal(first.violation, undefined);
  assert.equal(again.hash, first.hash);
  assert.ok((first.tally.protocol["resumed sessions"] ?? 0) > 0, JSON.stringify(first.tally));
});
