import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { ROUND_MS_MAX, ROUND_WRITES_MIN } from "../../../../src/server/routing/streams/write/topic-rounds.ts";
import { settle } from "../../../support/fake-clock.ts";
import { writeFixture } from "./write-fixture.ts";

/** Partition 0 has a batch of this many writes in flight. */
async function withWritesInFlight(context: TestContext, writes: number) {
  const fixture = writeFixture(context);
  const share = (value: string, partition: number) => void fixture.send(value, { partition, sharesRounds: true });
  for (let at = 0; at < writes; at++) share(`first ${at}`, 0);
  const first = await fixture.next();
  assert.equal(first.request.batch.recordCount, writes);
  const sentPartitions = async (): Promise<number[]> => {
    await settle();
    return fixture.attempts.map(({ request }) => request.partition).sort();
  };
  return { ...fixture, share, first, sentPartitions };
}

test("the partitions of a busy topic send together when the running batch has its answer", async (context) => {
  const { share, first, arrive, sentPartitions, deliver, stored } = await withWritesInFlight(context, ROUND_WRITES_MIN);
  share("a", 1);
  share("b", 0);
  assert.deepEqual(await sentPartitions(), []);
  first.answer(await arrive(first));
  assert.deepEqual(await sentPartitions(), [0, 1]);
  await deliver();
  assert.deepEqual([stored(0).at(-1), stored(1)], ["b", ["a"]]);
});

test("no partition of a quiet topic waits for another", async (context) => {
  const { share, sentPartitions } = await withWritesInFlight(context, ROUND_WRITES_MIN - 1);
  share("a", 1);
  assert.deepEqual(await sentPartitions(), [1]);
});

test("a write that does not share rounds never waits for one", async (context) => {
  const { share, send, sentPartitions } = await withWritesInFlight(context, ROUND_WRITES_MIN);
  share("a", 1);
  await settle();
  void send("b", { partition: 1 });
  assert.deepEqual(await sentPartitions(), [1]);
});

test("a stalled partition delays the others once, and briefly", async (context) => {
  const { share, advance, next, arrive, sentPartitions } = await withWritesInFlight(context, ROUND_WRITES_MIN);
  share("a", 1);
  await advance(ROUND_MS_MAX - 1);
  assert.deepEqual(await sentPartitions(), []);
  await advance(1);
  assert.deepEqual(await sentPartitions(), [1]);
  const second = await next();
  second.answer(await arrive(second));
  share("b", 1);
  assert.deepEqual(await sentPartitions(), [1]);
});

test("records without a key share a partition until their round begins", async (context) => {
  const { send, routing, first, arrive, sentPartitions, deliver, stored } = await withWritesInFlight(
    context,
    ROUND_WRITES_MIN,
  );
  let choices = 0;
  context.mock.method(routing.random, "below", () => ++choices % 2);
  const spread = (value: string) => void send(value, { partition: undefined, sharesRounds: true });
  spread("a");
  await settle();
  spread("b");
  first.answer(await arrive(first));
  assert.deepEqual(await sentPartitions(), [1]);
  spread("c");
  spread("d");
  await deliver();
  assert.deepEqual(
    [stored(1), stored(0).slice(ROUND_WRITES_MIN)],
    [
      ["a", "b"],
      ["c", "d"],
    ],
  );
});

test("a stalled partition does not keep the records without a key", async (context) => {
  const { send, routing, advance, sentPartitions } = await withWritesInFlight(context, ROUND_WRITES_MIN);
  let choices = 0;
  context.mock.method(routing.random, "below", () => choices++ % 2);
  void send("a", { partition: undefined, sharesRounds: true });
  await advance(ROUND_MS_MAX);
  void send("b", { partition: undefined, sharesRounds: true });
  assert.deepEqual(await sentPartitions(), [1]);
});
