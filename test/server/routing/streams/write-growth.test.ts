import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { partitionOfKey } from "../../../../src/base/algorithms/murmur2.ts";
import { QuireError } from "../../../../src/base/errors.ts";
import { writeLimits } from "../../../../src/base/limits.ts";
import type { TopicInfo } from "../../../../src/core/cluster/view.ts";
import type { PlainRecord } from "../../../../src/server/routing/plain-record.ts";
import { write } from "../../../../src/server/routing/streams/write.ts";
import { lostAnswer, recordOf, writeFixture } from "./write-fixture.ts";

const keyOf = (partition: number): Buffer =>
  ["a", "b", "c", "d", "e"]
    .map((key) => Buffer.from(key))
    .find((key) => partitionOfKey(key, 2) === partition) as Buffer;
const moved = (value: string): PlainRecord => recordOf(value, { key: keyOf(1) });
const partitionsAdded = new QuireError("PARTITIONS_ADDED", "orders has grown");

/** The two partitions of `orders` come from one, whose fence the writing broker does not know yet. */
function growthFixture(context: TestContext) {
  const fixture = writeFixture(context);
  const { view, routing, session } = fixture;
  const setFence = (fence: number | null): void => {
    Object.assign(view.topic("orders") as TopicInfo, { growths: [{ from: 1, to: 2, fences: [fence] }] });
    view.changed({ topics: ["orders"] });
  };
  setFence(null);
  /** Resolves with `partition:offset` or the reason of the error for each record. */
  const sendAll = async (...records: PlainRecord[]): Promise<string[]> => {
    const places: string[] = [];
    for (const { partition, positions, outcome } of await write(routing, "orders", records, session.call))
      positions.forEach((position, at) => {
        places[position] = outcome instanceof QuireError ? outcome.reason : `${partition}:${outcome.baseOffset + at}`;
      });
    return places;
  };
  return { ...fixture, setFence, sendAll };
}

test("writes that a fence refuses are placed again in order, as soon as the view has it", async (context) => {
  const { sendAll, send, next, advance, attempts, deliver, setFence, stored, writer } = growthFixture(context);
  const mixed = sendAll(moved("m1"), recordOf("keyless"), recordOf("stays", { key: keyOf(0) }), moved("m2"));
  const chosen = send([moved("chosen")]);
  const first = await next();
  assert.deepEqual([first.request.partition, first.request.routedBy], [0, 1]);
  first.answer(partitionsAdded);
  setFence(0);
  const later = sendAll(moved("m3"));
  await advance(0);
  assert.deepEqual(
    attempts.map(({ request }) => request.routedBy),
    [2, 2],
  );
  await deliver();
  assert.deepEqual([await mixed, await chosen, await later], [["1:0", "0:0", "0:1", "1:1"], 2, ["1:2"]]);
  assert.deepEqual(stored(0), ["keyless", "stays", "chosen"]);
  assert.deepEqual([stored(1), writer.bytes], [["m1", "m2", "m3"], 0]);
});

for (const isWritten of [true, false]) {
  test(`a batch in doubt is repeated in the parent, and holds back its keys; written: ${isWritten}`, async (context) => {
    const { sendAll, next, arrive, deliver, attempts, setFence, stored } = growthFixture(context);
    const earlier = sendAll(moved("earlier"));
    const first = await next();
    if (isWritten) await arrive(first);
    first.answer(lostAnswer);
    setFence(isWritten ? 1 : 0);
    const later = sendAll(moved("later"));
    const repeated = await next();
    assert.deepEqual([repeated.request, attempts], [first.request, []]);
    repeated.answer(isWritten ? await arrive(repeated) : partitionsAdded);
    await deliver();
    assert.deepEqual([await earlier, await later], isWritten ? [["0:0"], ["1:0"]] : [["1:0"], ["1:1"]]);
    assert.deepEqual([...stored(0), ...stored(1)], ["earlier", "later"]);
  });
}

test("a write keeps its time limit when it moves", async (context) => {
  const { sendAll, next, advance, setFence, view } = growthFixture(context);
  view.setLeader({ topic: "orders", partition: 1 }, 0, 0);
  let places: string[] | undefined;
  void sendAll(moved("late")).then((result) => (places = result));
  const first = await next();
  await advance(writeLimits.timeoutMs / 2);
  first.answer(partitionsAdded);
  setFence(0);
  await advance(0);
  await advance(writeLimits.timeoutMs / 2 + 200);
  assert.deepEqual(places, ["QUORUM_UNAVAILABLE"]);
});
