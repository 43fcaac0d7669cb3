import assert from "node:assert/strict";
import { test } from "node:test";
import type { DeathReason } from "../../../../../src/protocols/amqp/model/death-reason.ts";
import { type FieldTable, textField } from "../../../../../src/protocols/amqp/model/field-table.ts";
import type { AmqpMessage } from "../../../../../src/protocols/amqp/model/message.ts";
import { messageOfRecord, recordOfMessage } from "../../../../../src/protocols/amqp/model/message-record.ts";
import { routingKeysOf, withHiddenBlindCopies } from "../../../../../src/protocols/amqp/model/routing-keys.ts";
import { jsonOfTable, tableOfJson } from "../../../../../src/protocols/amqp/model/table-json.ts";
import { deadLetterOf, queuesOfCycle } from "../../../../../src/protocols/amqp/service/dead-letters/dead-letter-of.ts";

const MESSAGE: AmqpMessage = {
  exchange: "in",
  routingKey: "key",
  properties: { expiration: "100", headers: tableOfJson({ CC: ["copy"] }) },
  body: Buffer.from("body"),
};

/** Each dead letter passes through a stored queue. */
const die = (message: AmqpMessage, queue: string, reason: DeathReason, routingKey?: string): AmqpMessage =>
  messageOfRecord(
    recordOfMessage(deadLetterOf(message, { queue, reason, timeMs: 7_500, exchange: "dlx", routingKey })),
    "",
  );

const headersOf = ({ properties }: AmqpMessage) => jsonOfTable(properties.headers ?? []);

test("a dead letter has one entry for each queue and reason, newest first", () => {
  const letter = die(die(die(MESSAGE, "a", "expired"), "b", "rejected", "other"), "a", "expired");
  assert.deepEqual([letter.exchange, letter.routingKey, letter.properties.expiration], ["dlx", "other", undefined]);
  assert.deepEqual(headersOf(letter), {
    CC: ["copy"],
    "x-death": [
      {
        count: 2,
        queue: "a",
        reason: "expired",
        time: 7,
        exchange: "in",
        "routing-keys": ["key", "copy"],
        "original-expiration": "100",
      },
      { count: 1, queue: "b", reason: "rejected", time: 7, exchange: "dlx", "routing-keys": ["key", "copy"] },
    ],
    ...{ "x-first-death-exchange": "in", "x-first-death-queue": "a", "x-first-death-reason": "expired" },
    ...{ "x-last-death-exchange": "dlx", "x-last-death-queue": "a", "x-last-death-reason": "expired" },
  });
});

test("a dead letter is routed by CC and BCC until a dead-letter routing key replaces them, and never shows BCC", () => {
  const published = withHiddenBlindCopies({
    ...MESSAGE,
    properties: { headers: tableOfJson({ CC: ["copy"], BCC: ["blind"] }) },
  });
  const kept = die(die(published, "a", "rejected"), "b", "rejected");
  assert.deepEqual(routingKeysOf(kept), ["key", "copy", "blind"]);
  assert.doesNotMatch(JSON.stringify(headersOf(kept)), /blind/);
  const replaced = die(die(kept, "c", "rejected", "other"), "d", "rejected");
  assert.deepEqual([routingKeysOf(replaced), headersOf(replaced)["CC"]], [["other"], ["copy"]]);
  assert.match(JSON.stringify(headersOf(replaced)["x-death"]), /^\[\{[^}]*"routing-keys":\["other"\]/);
});

test("a cycle consists of the deaths since the last rejection", () => {
  assert.deepEqual(
    [...queuesOfCycle(die(die(die(die(MESSAGE, "a", "expired"), "b", "rejected"), "c", "maxlen"), "d", "expired"))],
    ["d", "c"],
  );
  assert.deepEqual([...queuesOfCycle(die(MESSAGE, "a", "rejected"))], []);
});

test("the deaths in the headers of a published message do not count", () => {
  const { properties } = die(MESSAGE, "a", "expired");
  const letter = die({ ...MESSAGE, properties }, "b", "expired");
  assert.deepEqual([[...queuesOfCycle(letter)], headersOf(letter)["x-first-death-queue"]], [["b"], "b"]);
});

test("a record of another protocol with the highest count can die again", () => {
  const entry: FieldTable = [
    ["count", { type: "l", value: 2n ** 63n - 1n }],
    ["queue", textField("a")],
    ["reason", textField("rejected")],
  ];
  const headers: FieldTable = [["x-death", { type: "A", value: [{ type: "F", value: entry }] }]];
  const letter = die({ ...MESSAGE, properties: { headers }, isDeadLetter: true }, "a", "rejected");
  assert.deepEqual(headersOf(letter)["x-death"], [{ count: Number.MAX_SAFE_INTEGER, queue: "a", reason: "rejected" }]);
});
