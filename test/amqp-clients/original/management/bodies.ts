/** Random bodies and queries of requests. A few of them are invalid. */
import { createHash } from "node:crypto";
import type { Dice } from "../../../support/finder/dice.ts";
import { LONG_TTL_MS } from "../random-values.ts";
import { padded } from "../renamed.ts";
import { DEAD, EXCHANGES } from "./step.ts";

type Json = Record<string, unknown>;

export const PASSWORDS = ["first secret", "zweites: größer"] as const;

/** Keeps each field with a probability of 1 in `n`. */
const some = (dice: Dice, n: number, fields: Json): Json => Object.fromEntries(dice.some(n, Object.entries(fields)));

/** Now and then leaves out a field, gives it another type, or replaces the whole body. */
export function spoiled(dice: Dice, body: Json): unknown {
  if (!dice.oneIn(20)) return body;
  const field = dice.pick(Object.keys(body));
  if (field === undefined || dice.oneIn(4)) return dice.of("", "{", "[]", "null", '"{}"', "7");
  return { ...body, [field]: dice.of<unknown>(undefined, undefined, null, 7, "7", "true", [], { a: 1 }) };
}

const anyValue = (dice: Dice): unknown =>
  dice.of<unknown>(
    "",
    "größe",
    0,
    -1,
    2 ** 40,
    1.5,
    true,
    dice.oneIn(4) ? null : false,
    [],
    [1, "a"],
    {},
    { inner: { a: 1 } },
  );

export const queueTable = (dice: Dice, type: string | undefined): Json => ({
  ...(type !== undefined && { "x-queue-type": type }),
  ...some(dice, 8, { custom: anyValue(dice), "x-queue-leader-locator": dice.of("balanced", "client-local") }),
  ...(type === "stream"
    ? some(dice, 3, { "x-max-age": dice.of("7D", "1h"), "x-max-length-bytes": 10 ** 9 })
    : some(dice, 5, {
        "x-max-length": dice.of(1, 2, 50),
        "x-message-ttl": LONG_TTL_MS,
        "x-expires": LONG_TTL_MS,
        "x-dead-letter-exchange": DEAD,
      })),
  ...(dice.oneIn(8) &&
    dice.of<Json>(
      { "x-max-length": dice.of<unknown>(-1, "1", 1.5) },
      { "x-max-age": dice.of("7D", "7", "0s") },
      { "x-max-priority": dice.around(255) },
      { "x-message-ttl": dice.around(315_360_000_000) },
      { "x-queue-mode": dice.of("lazy", "other") },
      { "x-queue-version": dice.of(2, 3) },
      { "x-queue-leader-locator": "nearest" },
      { "x-dead-letter-strategy": dice.of("at-most-once", "never") },
      { "x-stream-filter-size-bytes": 32 },
      { "x-max-in-memory-length": 10 },
      { "x-queue-type": "other" },
    )),
});

export const queueType = (dice: Dice): string | undefined =>
  dice.of(undefined, undefined, "classic", "quorum", "quorum", "stream");

export const queueBody = (dice: Dice): Json => ({
  durable: dice.oneIn(8) ? dice.of<unknown>(false, "true") : true,
  ...some(dice, 3, { auto_delete: dice.oneIn(4) }),
  ...(!dice.oneIn(5) && { arguments: queueTable(dice, queueType(dice)) }),
});

export const exchangeBody = (dice: Dice): Json => ({
  type: dice.oneIn(20) ? "other" : dice.of("direct", "fanout", "topic", "headers"),
  durable: dice.of<unknown>(true, false, "false"),
  ...some(dice, 2, {
    auto_delete: dice.oneIn(4),
    internal: dice.oneIn(5),
    arguments: some(dice, 3, { "alternate-exchange": dice.of(DEAD, ...EXCHANGES), custom: anyValue(dice) }),
  }),
});

/** A routing key has one set of arguments, because RabbitMQ sorts equal keys by a hash. */
export const BINDINGS: readonly { readonly routing_key: string; readonly arguments?: Json }[] = [
  { routing_key: "" },
  { routing_key: "a" },
  { routing_key: "a", arguments: {} },
  { routing_key: "#" },
  { routing_key: "a.* ~+/ü%" },
  { routing_key: padded("k", 255) },
  { routing_key: "h", arguments: { "x-match": "any", h: 1, i: "größe" } },
  { routing_key: "b", arguments: { "x-match": "some" } },
];

export const publishBody = (dice: Dice, routingKey: string, text: string): Json => ({
  routing_key: routingKey,
  properties: {
    ...some(dice, 4, {
      delivery_mode: dice.of(1, 2),
      content_type: "text/plain",
      correlation_id: dice.of("größe", padded("c", 255)),
      timestamp: 1_700_000_000,
      expiration: dice.oneIn(8) ? "soon" : String(LONG_TTL_MS),
      unknown: 1,
      headers: some(dice, 2, { h: 1, i: "größe", any: anyValue(dice) }),
    }),
    ...some(dice, 25, { user_id: dice.of("guest", "other"), priority: dice.of<unknown>(0, "0"), app_id: 1 }),
  },
  ...dice.of<Json>(
    { payload: dice.of(text, text, "", `größe ${text}`), payload_encoding: "string" },
    { payload: text, payload_encoding: dice.oneIn(8) ? "hex" : "string" },
    {
      payload: dice.oneIn(25) ? "not base64!" : Buffer.from(`\xff${text}`, "latin1").toString("base64"),
      payload_encoding: "base64",
    },
  ),
});

export const getBody = (dice: Dice): Json => ({
  count: dice.of<unknown>(0, 1, 1, 1, 2, 10, "2"),
  ackmode: dice.of("ack_requeue_true", "ack_requeue_false", "reject_requeue_true", "reject_requeue_false"),
  encoding: dice.of("auto", "auto", "base64"),
  ...some(dice, 4, { truncate: dice.of(0, 3, 50_000) }),
});

export const policyBody = (dice: Dice, priority: number): Json => ({
  pattern: dice.oneIn(25) ? "(" : dice.of("^q", "^[qx]", "^[qx]", "0", "1$", "^(?!w)", "^x"),
  ...(priority !== 0 && { priority }),
  ...some(dice, 2, {
    "apply-to": dice.oneIn(20)
      ? "other"
      : dice.of("all", "queues", "exchanges", "classic_queues", "quorum_queues", "streams"),
  }),
  definition: {
    ...dice.of<Json>(
      { "max-length": dice.of(1, 2, 50) },
      { "max-length": dice.of(1, 2), "dead-letter-exchange": DEAD },
      { "dead-letter-exchange": DEAD, ...some(dice, 2, { "dead-letter-routing-key": "late" }) },
      { "message-ttl": LONG_TTL_MS, expires: LONG_TTL_MS },
      { "alternate-exchange": DEAD },
      { "delivery-limit": dice.of(-1, 0, 1) },
      { "max-age": "7D" },
      { "consumer-timeout": LONG_TTL_MS },
    ),
    ...(dice.oneIn(8) &&
      dice.of<Json>(
        { "max-length": dice.of<unknown>(-1, "1") },
        { overflow: dice.of("drop-head", "spill") },
        { expires: 0 },
        { "queue-mode": "lazy" },
        { "dead-letter-strategy": "at-most-once" },
        { "ha-mode": "all" },
        { unknown: 1 },
      )),
  },
});

export const vhostBody = (dice: Dice): Json =>
  some(dice, dice.of(1, 2), {
    description: dice.of("", "größe"),
    tags: dice.of<unknown>("", "a", "a,b", "b, a", ["a", "b"]),
    default_queue_type: dice.of("classic", "quorum", "stream"),
    tracing: false,
  });

function hashOf(password: string): string {
  const salt = Buffer.of(1, 2, 3, 4);
  return Buffer.concat([salt, createHash("sha256").update(salt).update(password).digest()]).toString("base64");
}

export function userBody(dice: Dice): Json {
  const password = dice.oneIn(6) ? PASSWORDS[1] : PASSWORDS[0];
  return {
    ...(dice.oneIn(8)
      ? dice.of<Json>({}, { password_hash: "" })
      : dice.of<Json>({ password }, { password_hash: hashOf(password) })),
    tags: dice.of<unknown>(
      "",
      "management",
      "management",
      "administrator",
      ["administrator"],
      "management,impersonator",
      "monitoring",
      "own",
    ),
  };
}

export function permissionBody(dice: Dice): Json {
  const expression = (): string =>
    dice.oneIn(50) ? dice.of("(", "0$") : dice.of(".*", ".*", ".*", "", "^$", "^q", "^(q0|x0|amq\\.default)$");
  return { configure: expression(), write: expression(), read: expression() };
}

export function listQuery(dice: Dice): string {
  const paging = () =>
    dice.of(
      "page=1",
      `page=${dice.of(1, 2, 9)}&page_size=${dice.of(1, 2)}`,
      `page=1&page_size=${dice.of(0, dice.around(500))}`,
      `page=${dice.of("0", "first")}`,
      `page=1&name=${dice.of("Q", "1", "%C3%BC+2")}`,
      `page=1&use_regex=true&name=${dice.of("%5E[QX]", "0$")}`,
    );
  const columns = dice.of("name", "name,vhost,durable", "name,unknown", "name,arguments");
  const parts = [paging(), `columns=${columns}`, `sort=${dice.of("name", "durable", "type")}`, "sort_reverse=true"];
  return dice.some(3, parts).join("&");
}
