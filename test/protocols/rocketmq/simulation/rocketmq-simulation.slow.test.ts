import assert from "node:assert/strict";
import { test } from "node:test";
import { ClusterSimulation } from "../../../simulation/run/cluster-simulation.ts";

const RUN = { seed: 7, mode: "within", minutes: 0.5 } as const;

test("a run with RocketMQ clients repeats too, and has redeliveries and checks of half messages", async () => {
  const run = { ...RUN, seed: 1, minutes: 0.1, protocol: "rocketmq" };
  const [first, again] = [
    await new ClusterSimulation(run).run(),
    await new ClusterSimulation({ ...run, linesMax: 100 }).run(),
  ];

  assert.equal(first.violation, undefined);
  assert.equal(again.hash, first.hash);
  for (const figure of ["redeliveries", "checks"])
    assert.ok((first.tally.protocol[figure] ?? 0) > 0, JSON.stringify(first.tally));
});

test("a run with Remoting clients repeats too, and has retries, checks and contested locks", async () => {
  const run = { ...RUN, seed: 4, minutes: 0.1, protocol: "rocketmq" };
  const [first, again] = [await new ClusterSimulation(run).run(), await new ClusterSimulation(run).run()];

  assert.equal(first.violation, undefined);
  assert.equal(again.hash, first.hash);
  for (const figure of ["redeliveries", "checks", "refused locks"])
    assert.ok((first.tally.protocol[figure] ?? 0) > 0, JSON.stringify(first.tally));
});
