import assert from "node:assert/strict";
import { test } from "node:test";
import { ByTopic } from "../../../../src/core/cluster/metadata/by-topic.ts";

test("the size and the names follow every change, and asking for them visits no other item", () => {
  let visits = 0;
  const items = new ByTopic(({ bytes }: { id: number; topic: string; name: string; bytes: number }) => {
    visits += 1;
    return bytes;
  });
  const first = { id: 1, topic: "a", name: "x", bytes: 1 };
  const last = { id: 3, topic: "b", name: "y", bytes: 100 };
  for (const item of [first, { id: 2, topic: "b", name: "x", bytes: 10 }, last, { ...first, bytes: 2 }])
    items.set(item);
  const summary = () => [items.bytesBeside(undefined), items.hasName("x"), items.hasName("y")];

  visits = 0;
  assert.deepEqual([items.bytesBeside(last), ...summary(), visits], [12, 112, true, true, 1]);
  items.take("b");
  assert.deepEqual(summary(), [2, true, false]);
  items.delete(first);
  assert.deepEqual(summary(), [0, false, false]);
});
