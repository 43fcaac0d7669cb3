import assert from "node:assert/strict";
import { test } from "node:test";
import { toQuireError } from "../../src/base/errors.ts";
import { Machine } from "../../src/testing/kernel/machine.ts";
import { callUnary } from "../../src/wire/call.ts";
import { statisticsService } from "../../src/wire/services.ts";
import type { Channel } from "../../src/wire/transport.ts";
import { Scenario, SECOND_MS } from "../simulation/scenarios/scenario.ts";

/** Returns the number of records written per second, by the time of the step, as a broker knows it. */
async function recordsIn(broker: Channel): Promise<ReadonlyMap<number, number>> {
  try {
    const { startMs, stepMs, series } = await callUnary(broker, statisticsService.GetHistory, { cluster: true });
    const values = series.find(({ name }) => name === "records_in")?.values ?? [];
    return new Map(values.map((value, at) => [startMs + at * stepMs, value]));
  } catch (thrown) {
    if (toQuireError(thrown).reason === "NOT_READY") return new Map();
    throw thrown;
  }
}

test("a dead broker is one problem that names its effect; after its return, no problem is left, and it knows the history from before", () =>
  Scenario.run(
    async (scenario, { quire, topic }) => {
      const { dial } = scenario.network.portsOf(new Machine({ world: scenario.world, name: "observer" }).start());
      const [first = assert.fail(), ...others] = scenario.brokers;
      // Simulated brokers have no TLS, and their addresses are not on the loopback interface.
      const problems = async () =>
        (await quire.statistics().cluster()).problems.filter(({ kind }) => kind !== "BROKER_INSECURE");
      await scenario.until(async () => (await problems()).length === 0);
      for (let second = 0; second < 20; second++) await Promise.all([topic.send(second), scenario.sleep(SECOND_MS)]);
      // Each broker records a step by itself, so their values can differ. Broker 1 will copy those of one of the
      // others.
      const histories = await Promise.all(others.map(({ address }) => recordsIn(dial(address, {}))));
      const steps = [...(histories[0]?.keys() ?? [])].map((timeMs) => ({
        timeMs,
        values: histories.map((history) => history.get(timeMs) ?? 0),
      }));
      const { timeMs, values } =
        steps.find(({ values }) => values.every((value) => value > 0)) ?? assert.fail("the traffic is recorded");

      first.process?.die();
      await scenario.until(async () => (await problems()).some(({ summary }) => summary.includes("6 partitions will")));
      assert.deepEqual(
        (await problems()).map(({ kind, severity, nodeId }) => ({ kind, severity, nodeId })),
        [{ kind: "BROKER_DOWN", severity: "critical", nodeId: 1 }],
      );

      first.start();
      await scenario.until(async () => (await problems()).length === 0);
      const restarted = dial(first.address, {});
      await scenario.until(async () => (await recordsIn(restarted)).size > 0);
      const copied = (await recordsIn(restarted)).get(timeMs) ?? 0;
      assert.ok(values.includes(copied), `${copied} is none of ${values}`);
    },
    { partitions: 6 },
    { measures: true },
  ));
