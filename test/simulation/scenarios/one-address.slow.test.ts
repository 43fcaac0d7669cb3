/** The TypeScript client with `direct: false`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Metadata } from "@grpc/grpc-js";
import type { ConnectOptions } from "../../../src/client/index.ts";
import { callUnary, openBidi } from "../../../src/wire/call.ts";
import { clientChannelOptions } from "../../../src/wire/channel-options.ts";
import { DESTINATION_KEY } from "../../../src/wire/forwarding.ts";
import { fetchService, produceService, transactionService } from "../../../src/wire/services.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { atEveryStep, STEP_FAULTS } from "./every-step.ts";
import { assertBetween, GROUP, numbers, Scenario, type ScenarioClient, SECOND_MS } from "./scenario.ts";
import { readAll } from "./transaction-support.ts";

const nameOf = ({ machine }: SimBroker): string => machine.name;
const sorted = (values: readonly number[]): number[] => [...values].sort((a, b) => a - b);

/** Connects a client whose packets reach only these brokers. */
async function connectThrough(
  scenario: Scenario,
  reachable: readonly SimBroker[],
  options: Partial<ConnectOptions> = {},
): Promise<ScenarioClient> {
  const client = await scenario.connect({
    brokers: reachable.map(({ address }) => address),
    direct: false,
    ...options,
  });
  scenario.network.faults.isolate(
    client.process.name,
    scenario.brokers.filter((broker) => !reachable.includes(broker)).map(nameOf),
  );
  return client;
}

const followers = ({ brokers, leader }: Scenario): SimBroker[] => brokers.filter((broker) => broker !== leader);

test("a client that reaches one broker sends, reads, consumes, works and commits transactions in the partitions of all", () =>
  Scenario.run(
    async (scenario) => {
      const { quire, topic } = await connectThrough(scenario, scenario.brokers.slice(0, 1));
      await Promise.all(numbers(30).map((value) => topic.send(value, { partition: value % 3 })));
      await quire.transaction((tx) => {
        for (const partition of numbers(3)) tx.send(topic, 30 + partition, { partition });
      });
      assert.deepEqual(sorted(await readAll(topic)), numbers(33));
      const [consumed, worked]: [number[], number[]] = [[], []];
      // The groups have different coordinators.
      for (const group of ["a", "b", "c", "d"])
        await topic.consume(group, ({ value }) => consumed.push(value), { from: "earliest" });
      await topic.work(GROUP, (value) => worked.push(value));
      await scenario.until(() => consumed.length === 4 * 33 && worked.length === 33, 5 * SECOND_MS);
      assert.deepEqual(sorted(worked), numbers(33));
    },
    { partitions: 3 },
  ));

test("a broker that has just started ends the streams that it took for its own, when it learns of their broker", () =>
  Scenario.run(async (scenario) => {
    await scenario.until(() => scenario.leader);
    const leader = scenario.leader as SimBroker;
    const [entry] = followers(scenario) as [SimBroker];
    const { process } = await scenario.connect();
    const view = entry.routing?.view ?? assert.fail();
    const { brokers } = view;
    view.brokers = () => [];
    const metadata = new Metadata();
    metadata.set(DESTINATION_KEY, leader.address);
    const channel = scenario.network.portsOf(process).dial(entry.address, clientChannelOptions);
    let ending: string | undefined;
    openBidi(channel, fetchService.Subscribe, { metadata }).on("error", ({ message }: Error) => (ending = message));
    await scenario.sleep(SECOND_MS);
    assert.equal(ending, undefined);

    view.brokers = brokers;
    await (await scenario.connect()).quire.topic("news").create({ partitions: 1 });
    await scenario.until(() => ending !== undefined, SECOND_MS);
    assert.match(String(ending), /has just learned that this stream is for broker/);
  }));

test("the error of a client that reaches only one broker suggests direct: false", () =>
  Scenario.run(async (scenario) => {
    await scenario.until(() => scenario.leader);
    const { topic } = await connectThrough(scenario, followers(scenario).slice(0, 1), { direct: true });
    await assert.rejects(topic.send(1), /can be reached from here, connect with direct: false/);
  }));

for (const direct of [true, false])
  test(`a client with direct: ${direct} leaves a broker that is cut off from the others and still answers`, () =>
    Scenario.run(async (scenario) => {
      await scenario.until(() => scenario.leader);
      const reachable = followers(scenario);
      const { topic } = await scenario.connect({ brokers: reachable.map(({ address }) => address), direct });
      await topic.send(0);
      for (const [at, broker] of reachable.entries()) {
        scenario.network.faults.isolate(
          nameOf(broker),
          scenario.brokers.filter((other) => other !== broker).map(nameOf),
        );
        await topic.send(1 + at);
        assert.deepEqual(await readAll(topic), numbers(2 + at));
        scenario.network.faults.heal();
        await scenario.sleep(10 * SECOND_MS);
      }
    }));

test("a quota slows a stream through another broker, and counts its records once", () =>
  Scenario.run(async (scenario, { quire }) => {
    await scenario.until(() => scenario.leader);
    await quire.security.setQuota({ clientId: "limited", recordsInPerSecond: 10 });
    const delays: number[] = [];
    const { topic } = await connectThrough(scenario, followers(scenario).slice(0, 1), {
      clientId: "limited",
      onThrottle: ({ delayMs }) => delays.push(delayMs),
    });
    const startMs = scenario.nowMs;
    for (const value of numbers(60)) await topic.send(value);
    assertBetween(scenario.nowMs - startMs, 4 * SECOND_MS, 7 * SECOND_MS);
    assert.ok(delays.length > 0);
  }));

for (const event of [
  "the client cancels",
  "the client half-closes",
  "the broker in between stops",
  "the broker in between dies",
])
  test(`the end of a stream aborts a producer's transaction only if the client has ended it: ${event}`, () =>
    Scenario.run(async (scenario, { process, topic }) => {
      const dial = ({ address }: SimBroker) => scenario.network.portsOf(process).dial(address, clientChannelOptions);
      const registered = await callUnary(dial(scenario.brokers[0] as SimBroker), transactionService.RegisterProducer, {
        timeoutMs: 60 * SECOND_MS,
      });
      const { producerId } = registered;
      const coordinator =
        scenario.brokers.find(({ nodeId }) => nodeId === registered.coordinator?.nodeId) ?? assert.fail();
      const between = scenario.brokers.find((broker) => broker !== coordinator) ?? assert.fail();
      const metadata = new Metadata();
      metadata.set(DESTINATION_KEY, coordinator.address);
      const stream = openBidi(dial(between), transactionService.EndTransactions, { metadata }).on("error", () => {});
      stream.write({ request: { producerId }, abortAfterStream: true });
      await new Promise((resolve) => stream.on("data", resolve));
      const direct = dial(coordinator);
      const write = {
        topic: topic.name,
        partition: 0,
        records: [{ value: Buffer.from("1") }],
        producerId,
        producerEpoch: 1,
        transactional: true,
      };
      const { participant = 0 } = await callUnary(direct, produceService.Append, write);

      if (event.endsWith("cancels")) stream.cancel();
      else if (event.endsWith("closes")) stream.end();
      else if (event.endsWith("stops")) between.stop();
      else between.process?.die();
      await scenario.sleep(10 * SECOND_MS);

      const committing = callUnary(direct, transactionService.EndTransaction, {
        producerId,
        epoch: 1,
        commit: true,
        participants: [participant],
      });
      if (event.startsWith("the client")) await assert.rejects(committing, { reason: "TRANSACTION_ABORTED" });
      else assert.equal((await committing).committed, true);
    }));

for (const fault of STEP_FAULTS) {
  test(`records through one address are written and read once and in order, with "${fault.action}" of the ${fault.victim} at any step`, () =>
    atEveryStep({ ...fault, stride: 41 }, async ({ scenario, accepting, underFault }) => {
      const { topic } = await scenario.connect({ brokers: [accepting.address], direct: false });
      const read: number[] = [];
      await underFault(async () => {
        const reading = (async () => {
          for await (const { value } of topic.read({ from: "earliest" })) if (read.push(value) === 4) break;
        })();
        for (const value of numbers(4)) await topic.send(value);
        await reading;
      });
      assert.deepEqual([read, await readAll(topic)], [numbers(4), numbers(4)]);
    }));
}
