/** The Consume stream, with a program that has only generated stubs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { CreateTopicOptions, GroupDescription } from "../../../src/client/index.ts";
import { NamedPosition } from "../../../src/wire/messages/messages.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { ConsumeProgram, type ProgramOptions } from "./consume-program.ts";
import { GROUP, numbers, Scenario, type ScenarioClient, SECOND_MS } from "./scenario.ts";

interface Stage extends ScenarioClient {
  readonly scenario: Scenario;
  start(options?: ProgramOptions, broker?: SimBroker): ConsumeProgram;
  /** Sends each value to the partition of its remainder. */
  fill(values: readonly number[]): Promise<unknown>;
  describe(): Promise<GroupDescription>;
}

const run = (partitions: number, script: (stage: Stage) => Promise<void>, topic: CreateTopicOptions = {}) =>
  Scenario.run(
    (scenario, client) =>
      script({
        ...client,
        scenario,
        start: (options, broker = scenario.brokers[0] as SimBroker) => new ConsumeProgram(scenario, broker, options),
        fill: (values) =>
          Promise.all(values.map((value) => client.topic.send(value, { partition: value % partitions }))),
        describe: () => client.quire.groups().describe(GROUP),
      }),
    { partitions, ...topic },
  );

const hasNoLag = ({ partitions }: GroupDescription): boolean => partitions.every(({ lag }) => lag === 0);

const sorted = (values: readonly unknown[]): number[] => (values as number[]).toSorted((a, b) => a - b);

function assertOnceInOrder(values: readonly unknown[], count: number, partitions: number): void {
  assert.deepEqual(sorted(values), numbers(count));
  for (const partition of numbers(partitions)) {
    const own = values.filter((value) => (value as number) % partitions === partition);
    assert.deepEqual(own, sorted(own));
  }
}

test("a member gets no more than its windows, and after it has left, the next one continues at its last report", () =>
  run(2, async ({ scenario, start, fill, describe }) => {
    await fill(numbers(40));
    const first = start({ handlerMs: "never", maxRecords: 12, maxPartitionRecords: 8, clientId: "till" });
    await scenario.sleep(20 * SECOND_MS);
    const counts = numbers(2).map((at) => first.waiting.filter(({ value }) => (value as number) % 2 === at).length);
    assert.deepEqual(sorted(counts), [4, 8]);
    assert.equal(first.streams, 1, "heartbeats keep an idle stream open");
    const [member] = (await describe()).memberList;
    assert.deepEqual([member?.memberId, member?.clientId], ["a", "till"]);
    assert.match(member?.address ?? "", /program/);

    for (const _ of numbers(5)) first.processNext();
    first.send({ leave: true });
    await scenario.until(() => first.ended);
    assert.equal(first.ended, "ok");

    const second = start({ memberId: "b", maxBytes: 1 });
    await scenario.until(() => second.values.length >= 35, 5 * SECOND_MS);
    assertOnceInOrder([...first.values, ...second.values], 40, 2);
    assert.ok(second.responses.every(({ records }) => records.length <= 1));
  }));

for (const releases of [true, false]) {
  test(`a TypeScript consumer takes partitions over without duplicates from a member that ${releases ? "releases" : "finishes"} them`, () =>
    run(4, async ({ scenario, topic, start, fill }) => {
      await fill(numbers(200));
      const program = start({ handlerMs: 100, maxRecords: 40, maxPartitionRecords: 10, releases });
      await scenario.until(() => program.values.length >= 5);
      const consumer = await topic.consume(GROUP, ({ value }) => void program.values.push(value));
      await scenario.until(() => program.values.length >= 200);
      await consumer.close();
      await scenario.until(() => program.told("assigned").length === 6);
      assertOnceInOrder(program.values, 200, 4);
      assert.deepEqual([program.told("revoked").length, program.told("lost")], [2, []]);
    }));
}

test("a revoked partition waits only for the drain timeout, late reports do not count, and a hanging member leaves", () =>
  run(2, async ({ scenario, start, fill }) => {
    await fill(numbers(10));
    const slow = start({ handlerMs: "never", drainTimeoutMs: 5_000, progressTimeoutMs: 15_000 });
    await scenario.until(() => slow.waiting.length === 10);
    const other = start({ memberId: "b", handlerMs: "never" });
    await scenario.until(() => slow.told("revoked").length === 1);
    const late = slow.responses.flatMap(({ revoked }) => revoked);
    await scenario.sleep(4 * SECOND_MS);
    assert.deepEqual(other.told("assigned"), []);

    await scenario.until(() => other.waiting.length === 5, 3 * SECOND_MS);
    assert.deepEqual(slow.told("lost"), slow.told("revoked"));
    slow.send({ processed: late });

    await scenario.until(() => slow.ended, 20 * SECOND_MS);
    assert.equal(slow.ended, "DEADLINE");
    await scenario.until(() => other.waiting.length === 10, 2 * SECOND_MS);
    assert.deepEqual(
      slow.responses.flatMap(({ committed }) => committed),
      [],
    );
  }));

for (const fault of ["dies", "freezes", "stops", "is cut off"] as const) {
  test(`no record is lost or repeated and no partition moves when each broker in turn ${fault}`, () =>
    run(3, async ({ scenario, start, fill, describe }) => {
      const { brokers, network } = scenario;
      const program = start({ handlerMs: 100, maxRecords: 10 });
      for (const [round, broker] of brokers.toReversed().entries()) {
        await fill(numbers(30).map((value) => 30 * round + value));
        await scenario.until(() => program.values.length > 30 * round + 3);
        assert.equal(program.streams, 1, "the failure of another broker is invisible");
        const others = brokers.filter((other) => other !== broker).map(({ machine }) => machine.name);
        if (fault === "dies") broker.process?.die();
        else if (fault === "freezes") broker.process?.pause();
        else if (fault === "stops") broker.stop();
        else network.faults.isolate(broker.machine.name, others);
        await scenario.sleep(13 * SECOND_MS);
        assert.equal(program.values.length, 30 * round + 30);
        if (fault === "freezes") broker.process?.resume();
        else if (fault === "is cut off") network.faults.heal();
        else broker.start();
        await scenario.sleep(4 * SECOND_MS);
      }
      assertOnceInOrder(program.values, 90, 3);
      assert.deepEqual([program.streams, program.ended, program.told("lost")], [2, undefined, []]);
      assert.ok(hasNoLag(await describe()));
    }));
}

test("a broker that was frozen for longer than the session tells its client of the loss, and joins again", () =>
  run(1, async ({ scenario, start, fill, describe }) => {
    await fill(numbers(3));
    const other = start({ memberId: "b", handlerMs: "never" });
    await scenario.until(() => other.waiting.length === 3);
    const { coordinator } = await describe();
    other.send({ leave: true });
    await scenario.until(() => other.ended);
    const frozen = scenario.brokers.find((broker, at) => at + 1 !== coordinator && broker !== scenario.controller);
    const program = start({ handlerMs: "never", sessionTimeoutMs: 1_000 }, frozen);
    await scenario.until(() => program.waiting.length === 3);

    frozen?.process?.pause();
    await scenario.sleep(2 * SECOND_MS);
    frozen?.process?.resume();

    await scenario.until(() => program.told("assigned").length === 2 && program.waiting.length === 3);
    assert.deepEqual([program.told("lost"), program.streams], [[0], 1]);
  }));

test("a member whose session has expired loses its records and joins again, and a replaced one is fenced", () =>
  run(1, async ({ scenario, start, fill }) => {
    await fill(numbers(3));
    const stale = start({ handlerMs: "never", sessionTimeoutMs: 1_000 });
    await scenario.until(() => stale.waiting.length === 3);
    const held = [...stale.partitions.values()].map(({ processed }) => ({ processed: { ...processed, offset: 2 } }));
    stale.cancel();
    const other = start({ memberId: "b", instanceId: "till", handlerMs: "never" });
    await scenario.until(() => other.waiting.length === 3);

    const returned = start({ held, handlerMs: "never" });
    await scenario.until(() => returned.told("lost").length === 1);
    const successor = start({ memberId: "c", instanceId: "till" });
    await scenario.until(() => other.ended && successor.values.length === 3);
    assert.deepEqual([other.ended, returned.ended, successor.values], ["MEMBER_FENCED", undefined, [0, 1, 2]]);

    start({}, scenario.brokers[1]);
    await scenario.until(() => returned.ended);
    assert.equal(returned.ended, "MEMBER_FENCED");
  }));

test("a group begins at its start, commits what its filter and aborted transactions skip, and outlives its topic", () =>
  run(1, async ({ scenario, quire, topic, start, describe }) => {
    await topic.send(0, { key: "eu.old" });
    const program = start({ memberId: "", start: { named: NamedPosition.latest }, filter: { key: "eu.*" } });
    await scenario.until(() => program.told("assigned").length === 1);
    await topic.send(1, { key: "eu.a" });
    const aborted = quire.transaction(async (tx) => {
      await tx.send(topic, 2, { key: "eu.b" });
      await scenario.sleep(SECOND_MS);
      throw new Error("aborted");
    });
    await assert.rejects(aborted);
    await topic.send(3, { key: "us.c" });
    await scenario.until(async () => hasNoLag(await describe()));
    assert.deepEqual(program.values, [1]);

    await topic.delete();
    await scenario.until(() => program.told("lost").length === 1);
    await topic.create({ partitions: 1 });
    await topic.send(4, { key: "eu.d" });
    await scenario.until(() => program.values.length === 2);
    assert.deepEqual(program.values, [1, 4]);

    program.cancel();
    await scenario.until(async () => (await describe()).members === 0, 2 * SECOND_MS);
  }));

test("a member skips and reports deleted records, and keeps the order of keys when partitions are added", () =>
  run(1, async ({ scenario, topic, start, fill }) => {
    await fill(numbers(2));
    const first = start();
    await scenario.until(() => first.values.length === 2);
    first.send({ leave: true });
    await scenario.until(() => first.ended);
    await fill([2, 3]);
    await topic.trim(0, 4);
    const sendAll = (base: number) => Promise.all(numbers(8).map((key) => topic.send(base + key, { key: `k${key}` })));
    await sendAll(100);
    await topic.update({ partitions: 2, keepOrder: true });
    await sendAll(200);

    const program = start({ handlerMs: 200 });
    await scenario.until(() => program.values.length === 16);
    const skipped = program.responses.flatMap((response) => response.skipped);
    assert.deepEqual(
      skipped.map(({ position, nextOffset, reason }) => [position?.offset, nextOffset, reason]),
      [[2, 4, "OFFSET_OUT_OF_RANGE"]],
    );
    assert.deepEqual(program.told("assigned"), [0, 1]);
    for (const key of numbers(8)) assert.ok(program.values.indexOf(100 + key) < program.values.indexOf(200 + key));
  }));
