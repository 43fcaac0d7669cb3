/** Random tables and properties. A few of them are invalid. */
import {
  type Field,
  type FieldTable,
  type FieldValue,
  longField,
  textField,
} from "../../../src/protocols/amqp/model/field-table.ts";
import type { MessageProperties } from "../../../src/protocols/amqp/model/message.ts";
import type { Dice } from "../../support/finder/dice.ts";

/** No run lasts this long. */
export const LONG_TTL_MS = 86_400_000;

const EVERY_TYPE: readonly FieldValue[] = [
  { type: "t", value: false },
  { type: "b", value: -128 },
  { type: "B", value: 255 },
  { type: "s", value: -32_768 },
  { type: "u", value: 65_535 },
  { type: "I", value: -1 },
  { type: "i", value: 0xffff_ffff },
  { type: "l", value: -(2n ** 63n) },
  { type: "f", value: 1.5 },
  { type: "d", value: 0.1 },
  { type: "D", value: 12_345, scale: 2 },
  { type: "T", value: 1_700_000_000n },
  { type: "S", value: Buffer.of(0xff, 0) },
  { type: "x", value: Buffer.of(1, 2) },
  { type: "V" },
  textField(""),
];

export const routingKey = (dice: Dice): string => dice.of("a", "a", "b", "b", "a.b", "a.b.c", "b.a", "a..b", ".", "");

export const bindingKey = (dice: Dice): string =>
  dice.oneIn(2) ? routingKey(dice) : dice.of("#", "*", "a.*", "a.#", "#.b", "*.*", "#.#", "*.#.b", "a.*.b", "a*");

function anyField(dice: Dice): FieldValue {
  if (dice.oneIn(8)) return { type: "A", value: Array.from({ length: dice.below(3) }, () => anyField(dice)) };
  if (dice.oneIn(8)) return { type: "F", value: dice.some(2, ["z", "y"]).map((name) => [name, anyField(dice)]) };
  return dice.pick(EVERY_TYPE) as FieldValue;
}

/** The headers that bindings match. */
const matched = (dice: Dice): Field[] =>
  dice
    .shuffled(dice.some(2, ["h", "i", "x-h"]))
    .map((name) => [
      name,
      dice.of<FieldValue>(
        textField("1"),
        textField("1"),
        longField(1),
        { type: "b", value: 1 },
        { type: "d", value: 1 },
        { type: "V" },
      ),
    ]);

export function bindingArguments(dice: Dice): FieldTable {
  const mode = dice.oneIn(20)
    ? dice.of(textField("some"), longField(1))
    : textField(dice.of("all", "any", "all-with-x", "any-with-x"));
  return [...matched(dice), ...(dice.oneIn(4) ? [] : [["x-match", mode] as const])];
}

/** @param copyKey returns a routing key for `CC` and `BCC` */
export function messageProperties(dice: Dice, copyKey: () => string): MessageProperties {
  const keys = (): FieldValue =>
    dice.oneIn(30) ? textField("a") : { type: "A", value: dice.some(2, [textField(copyKey()), textField(copyKey())]) };
  const headers: FieldTable = [
    ...matched(dice),
    ...dice.some(6, ["CC", "BCC"]).map((name): Field => [name, keys()]),
    ...dice.some(5, ["any", "amqp-types", "x-any"]).map((name): Field => [name, anyField(dice)]),
  ];
  const texts = [
    "contentType",
    "contentEncoding",
    "correlationId",
    "replyTo",
    "messageId",
    "type",
    "appId",
    "clusterId",
  ];
  return {
    ...Object.fromEntries(dice.some(8, texts).map((name) => [name, dice.of("", "text", "größe")])),
    ...(!dice.oneIn(4) && { headers }),
    ...(dice.oneIn(2) && { deliveryMode: dice.of(1, 2) }),
    ...(dice.oneIn(2) && { priority: dice.below(5) }),
    ...(dice.oneIn(8) && { timestamp: dice.of(0n, 1_700_000_000n) }),
    ...(dice.oneIn(8) && { expiration: dice.oneIn(8) ? dice.of("", "-1", "soon") : String(LONG_TTL_MS) }),
    ...(dice.oneIn(10) && { userId: dice.oneIn(6) ? "other" : "guest" }),
  };
}

export function limitArguments(dice: Dice): Field[] {
  const invalid = dice.of<Field>(
    ["x-max-length", longField(-1)],
    ["x-message-ttl", textField("1")],
    ["x-overflow", textField("spill")],
    ["x-expires", longField(0)],
  );
  return [
    ...dice.some<Field>(4, [["x-max-length", { type: dice.of("b", "I"), value: dice.below(4) }]]),
    ...dice.some<Field>(7, [
      ["x-max-length-bytes", longField(dice.of(0, 10, 25))],
      ["x-message-ttl", longField(dice.of(0, LONG_TTL_MS))],
      ["x-consumer-timeout", longField(LONG_TTL_MS)],
      ["x-single-active-consumer", { type: "t", value: !dice.oneIn(4) }],
    ]),
    ...dice.some<Field>(3, [["x-overflow", textField(dice.of("drop-head", "reject-publish", "reject-publish-dlx"))]]),
    ...dice.some(30, [invalid]),
  ];
}
