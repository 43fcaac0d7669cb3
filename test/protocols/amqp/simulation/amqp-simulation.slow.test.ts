import assert from "node:assert/strict";
import { test } from "node:test";
import { ClusterSimulation } from "../../../simulation/run/cluster-simulation.ts";

const RUN = { seed: 7, mode: "within", minutes: 0.5 } as const;

test("a run with AMQP clients repeats too, and has failovers under open channels", async () => {
  const run = { ...RUN, seed: 1, minutes: 0.1, protocol: "amqp" };
  const [first, again] = [
    await new ClusterSimulation(run).run(),
    await new ClusterSimulation({ ...run, linesMax: 100 }).run(),
  ];

  assert.equal(first.violation, undefined);
  assert.equal(again.hash, first.hash);
  assert.ok((first.tally.protocol["failovers under an open channel"] ?? 0) > 0, JSON.stringify(first.tally));
});
