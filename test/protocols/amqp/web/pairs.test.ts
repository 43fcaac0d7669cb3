import assert from "node:assert/strict";
import { test } from "node:test";
import { POLICY_KEYS } from "../../../../src/protocols/amqp/model/policy-definition.ts";
import { PROPERTY_NAMES } from "../../../../src/protocols/amqp/model/properties-json.ts";
import { QUEUE_ARGUMENTS } from "../../../../src/protocols/amqp/model/queue-arguments.ts";
import { QUEUE_TYPES } from "../../../../src/protocols/amqp/model/topology.ts";
import { POLICY_HINTS, PROPERTY_HINTS, queueHints } from "../../../../src/protocols/amqp/web/hints.ts";
import { arePairsValid, objectOfPairs, type Pair, pairsOfObject } from "../../../../src/protocols/amqp/web/pairs.ts";

test("an editor returns the values that it was given, with their types", () => {
  const object = { text: "1", number: 1, no: false, list: ["a", 2], nothing: null, empty: "" };
  assert.deepEqual(objectOfPairs(pairsOfObject(object)), object);
});

test("an editor refuses values that it would change, and names that it would lose", () => {
  const pair = (type: Pair["type"], text: string, name = "a"): Pair => ({ name, type, text });
  const invalid = [
    ...["", "1 s", '"1"', "9007199254740993", "1e999"].map((text) => [pair("number", text)]),
    [pair("json", "[")],
    [pair("json", '{"ids": [9007199254740993]}')],
    [pair("text", "value", "")],
    [pair("text", "1"), pair("text", "2")],
  ];
  assert.deepEqual(invalid.filter(arePairsValid), []);
});

test("the dialogs offer every key of policies, and only arguments and properties that the brokers accept", () => {
  assert.deepEqual([...POLICY_HINTS.keys()].sort(), POLICY_KEYS.toSorted());
  for (const type of QUEUE_TYPES)
    for (const name of queueHints(type).keys()) assert.ok(QUEUE_ARGUMENTS.get(name)?.types.includes(type), name);
  for (const name of PROPERTY_HINTS.keys()) assert.ok(PROPERTY_NAMES.includes(name), name);
});
