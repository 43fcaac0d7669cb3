import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { transactionLimits } from "../../../src/base/limits.ts";
import { callUnary } from "../../../src/wire/call.ts";
import { transactionService } from "../../../src/wire/services.ts";
import { GROUP, MINUTE_MS, Scenario } from "./scenario.ts";

/** Lowers limits for one test, because reaching the real ones takes minutes. */
function lower(context: TestContext, limits: Partial<Record<keyof typeof transactionLimits, number>>): void {
  const real = { ...transactionLimits };
  Object.assign(transactionLimits, limits);
  context.after(() => void Object.assign(transactionLimits, real));
}

test("an aborted transaction leaves no doubt about its unanswered records", () =>
  Scenario.run(async (scenario) => {
    const { quire, topic, process } = await scenario.connect({ deliveryTimeoutMs: 900 });
    await quire.transaction((tx) => tx.send(topic, 0));
    scenario.network.link(process.machine.name, scenario.leader?.process?.machine.name ?? "").bytesPerMs = 100;

    await assert.rejects(
      quire.transaction((tx) => tx.send(topic, 1, { headers: { filling: "x".repeat(900_000) } })),
      {
        reason: "TRANSACTION_ABORTED",
        message:
          /within 900 ms \(deliveryTimeoutMs\); the last cause: jobs\/0 did not acknowledge the records in time$/,
      },
    );
  }));

test("output that cannot be written rejects done, even in the last commit of a consumer", () =>
  Scenario.run(async (scenario, { quire, topic }) => {
    await topic.send(0);
    const options = { transactional: true, commitIntervalMs: 5_000 } as const;
    const consumer = await topic.consume(GROUP, ({ value }, { tx }) => tx.send(quire.topic("missing"), value), options);
    await scenario.until(() => consumer.assignment()[0]?.position === 1);

    await Promise.all([consumer.close(), assert.rejects(consumer.done, { reason: "TOPIC_NOT_FOUND" })]);
  }));

test("transactions that have too many partitions together are committed apart, and one that has too many alone writes nothing", (context) => {
  lower(context, { participants: 2 });
  return Scenario.run(
    async (_scenario, { quire, topic }) => {
      const commit = (partitions: number[], value: number) =>
        quire.transaction((tx) => partitions.forEach((partition) => tx.send(topic, value, { partition })));
      const outcomes = await Promise.allSettled([[0, 1, 0], [2], [0, 1, 2], [1]].map(commit));

      assert.deepEqual(
        outcomes.map((outcome) => (outcome.status === "rejected" ? outcome.reason.reason : "committed")),
        ["committed", "committed", "TRANSACTION_TOO_LARGE", "committed"],
      );
      const values: number[] = [];
      for await (const { value } of topic.read({ to: "latest", isolation: "uncommitted" })) values.push(value);
      assert.deepEqual(values.sort(), [0, 0, 0, 1, 3]);
    },
    { partitions: 3 },
  );
});

test("a client commits after a sleep of its machine, during which a coordinator has forgotten its producer", (context) => {
  lower(context, { producersPerCoordinator: 1 });
  return Scenario.run(async (scenario, { quire, topic, process }) => {
    for (const value of [0, 1]) await quire.transaction((tx) => tx.send(topic, value));
    for (let other = 0; other < 12; other++)
      await (await scenario.connect()).quire.transaction((tx) => tx.send(topic, 2));
    // The monotonic clock stands still during a sleep.
    context.mock.method(process.machine, "wallMs", () => scenario.nowMs + 2 * MINUTE_MS);

    await assert.doesNotReject(quire.transaction((tx) => tx.send(topic, 3)));
  });
});

test("Transact commits after a pause, during which a coordinator has forgotten the producer of the broker", (context) => {
  lower(context, { producersPerCoordinator: 1 });
  return Scenario.run(async (scenario, { topic, process }) => {
    const channel = scenario.network.portsOf(process).dial(scenario.brokers[0]?.address ?? "", {});
    const transact = async (): Promise<unknown> => {
      const deadline = process.clock.wallMs() + MINUTE_MS;
      await channel.ready(deadline);
      return callUnary(
        channel,
        transactionService.Transact,
        { topics: [{ topic: topic.name, records: [{ value: Buffer.from("0") }] }] },
        { deadline },
      );
    };
    await transact();
    for (let other = 0; other < 12; other++)
      await (await scenario.connect()).quire.transaction((tx) => tx.send(topic, 1));
    await scenario.sleep(MINUTE_MS);

    await assert.doesNotReject(transact());
  });
});
