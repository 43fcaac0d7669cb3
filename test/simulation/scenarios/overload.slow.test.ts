import assert from "node:assert/strict";
import { test } from "node:test";
import { KIB, limits } from "../../../src/base/limits.ts";
import type { Routing } from "../../../src/server/routing/routing.ts";
import { ownSessionCall } from "../../../src/server/routing/streams/own-session-call.ts";
import { write } from "../../../src/server/routing/streams/write.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { numbers, Scenario, SECOND_MS } from "./scenario.ts";

const PARTITIONS = 360;
/** The slow broker can write 500 entries in a second. One entry for each of its partitions takes 240 ms. */
const ENTRY_MS = 2;
const TICK_MS = 10;

/** Each entry that the broker proposes keeps its event loop busy. Events wait meanwhile, in their order. */
function slowDown({ world }: Scenario, { process, replicas, routing }: SimBroker): { entries: number } {
  const counts = { entries: 0 };
  let busyUntilMs = 0;
  const idleMs = (): number => Math.max(world.nowMs, busyUntilMs) - counts.entries * ENTRY_MS;
  Object.assign(routing?.clock ?? assert.fail(), { idleMs });
  for (const replica of replicas?.all() ?? []) {
    const propose = replica.propose.bind(replica);
    replica.propose = (...given) => {
      counts.entries += 1;
      const untilMs = Math.max(busyUntilMs, world.nowMs) + ENTRY_MS;
      busyUntilMs = untilMs;
      process?.pause();
      world.after(untilMs - world.nowMs, "script", () => busyUntilMs === untilMs && process?.resume());
      return propose(...given);
    };
  }
  return counts;
}

/** Sends records at a fixed rate, and returns the longest wait. */
async function offer(scenario: Scenario, forMs: number, send: () => Promise<unknown>): Promise<number> {
  const waits: Promise<number>[] = [];
  for (let left = forMs / TICK_MS; left > 0; left--) {
    const sentMs = scenario.nowMs;
    waits.push(send().then(() => scenario.nowMs - sentMs));
    await scenario.sleep(TICK_MS);
  }
  return Math.max(...(await Promise.all(waits)));
}

/** Returns how many writes each user completes in a second. Ann has twice the connections and partitions of Bob. */
async function share(
  scenario: Scenario,
  routing: Routing,
  name: string,
  led: readonly number[],
): Promise<{ ann: number; bob: number }> {
  const { scheduler } = routing;
  const lanes = numbers(3).map((at) => scheduler.client(at === 0 ? "bob" : "ann", `${at}`));
  const written = { ann: 0, bob: 0 };
  const records = [{ value: Buffer.from("0"), headers: [] }];
  let isOver = false;
  const writers = led.map(async (partition, at) => {
    const lane = lanes[at % lanes.length] ?? assert.fail();
    const call = { ...ownSessionCall(), lane };
    while (!isOver) {
      await write(routing, name, records, call, { partition });
      written[lane.user as "ann" | "bob"] += 1;
    }
  });
  await scenario.sleep(SECOND_MS / 2);
  Object.assign(written, { ann: 0, bob: 0 });
  await scenario.sleep(SECOND_MS);
  const result = { ...written };
  isOver = true;
  await Promise.all(writers);
  return result;
}

test("at three times its capacity, a broker keeps its partitions, stays busy, serves a bystander, recovers, and shares by user", () =>
  Scenario.run(
    async (scenario, { topic }) => {
      const quiet = (await scenario.connect()).quire.topic<number>("quiet");
      await quiet.create({ partitions: 1, replicas: 3 });
      await quiet.send(0);
      const nodeId = (await quiet.describe()).partitionStates[0]?.leader;
      const broker = scenario.brokers.find(({ routing }) => routing?.view.self === nodeId) ?? assert.fail();
      const routing = broker.routing ?? assert.fail();
      const before = (await topic.describe()).partitionStates;
      const led = before.filter(({ leader }) => leader === nodeId).map(({ partition }) => partition);
      const counts = slowDown(scenario, broker);
      let [next, inflightBytes] = [0, 0];
      const flood = (): Promise<unknown> => {
        inflightBytes = Math.max(inflightBytes, routing.dataPlane.inflightBytes);
        return Promise.all(numbers(15).map(() => topic.send(0, { partition: led[next++ % led.length] ?? 0 })));
      };
      const bystander = (forMs: number) => offer(scenario, forMs, () => quiet.send(0));

      const flooded = offer(scenario, 2 * SECOND_MS, flood);
      const waited = bystander(2 * SECOND_MS);
      await scenario.sleep(2 * SECOND_MS);
      const { entries } = counts;
      const [heavyMs, bystanderMs] = await Promise.all([flooded, waited]);
      const afterMs = await bystander(SECOND_MS / 5);
      const { ann, bob } = await share(scenario, routing, topic.name, led);

      assert.ok(entries > 850, `the broker has written ${entries} of 1,000 possible entries`);
      assert.ok(bystanderMs < 300, `the bystander has waited ${bystanderMs} ms`);
      assert.ok(heavyMs < SECOND_MS, `merged batches keep up, after ${heavyMs} ms`);
      assert.ok(inflightBytes < 16 * KIB, `${inflightBytes} bytes have waited`);
      assert.ok(afterMs < 50, `a send takes ${afterMs} ms after the load`);
      assert.ok(bob > 0.75 * ann, `two connections get ${ann} writes, and one gets ${bob}`);
      assert.deepEqual(
        (await topic.describe()).partitionStates.map(({ term }) => term),
        before.map(({ term }) => term),
      );
    },
    { partitions: PARTITIONS },
    { journalBytesMax: limits.journalAppendBytes },
  ));
