import assert from "node:assert/strict";
import { test } from "node:test";
import { failure } from "../../../src/testing/disk/disk-image.ts";
import { RandomStream } from "../../../src/testing/kernel/random-stream.ts";
import { BrokerKeeper } from "./broker-keeper.ts";
import { ClusterSimulation } from "./cluster-simulation.ts";

test("a missing file may end a broker only if a fault has damaged its disk", (context) => {
  const simulation = new ClusterSimulation({ seed: 7, mode: "within", minutes: 0.5 });
  const { mock: fail } = context.mock.method(simulation.world, "fail", () => undefined);
  const keeper = new BrokerKeeper(simulation, new RandomStream(7, "keeper"));
  const [damaged, intact] = simulation.brokers;
  assert.ok(damaged !== undefined && intact !== undefined);
  keeper.damaged.add(damaged);
  keeper.ended(damaged, failure("ENOENT", "checkpoint.tmp"));
  assert.equal(fail.callCount(), 0);
  keeper.ended(intact, failure("ENOENT", "checkpoint.tmp"));
  assert.equal(fail.callCount(), 1);
});
