import assert from "node:assert/strict";
import { test } from "node:test";
import { IdEffects } from "../../../../../src/core/broker/queues/state/id-effects.ts";

test("a snapshot keeps the replacements that are owed to ancestors, and those of open transactions", () => {
  const effects = new IdEffects();
  effects.owe(9, [0, 4]);
  effects.owe(7, [1, 2, 0, 3]);
  effects.defer(8, { replacesInherited: [0, 5] });

  const restored = new IdEffects(JSON.parse(JSON.stringify(effects.save())));

  assert.deepEqual([[...restored.owed], restored.firstOwed], [[...effects.owed], 7]);
  assert.deepEqual(restored.take([[8, 9]])[0]?.[1].replacesInherited, [0, 5]);
  restored.reported([7]);
  assert.deepEqual([restored.firstOwed, restored.isEmpty], [9, false]);
  restored.reported([9]);
  assert.deepEqual([restored.firstOwed, restored.save()], [Number.POSITIVE_INFINITY, undefined]);
});
