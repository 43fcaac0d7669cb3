/**
 * Whatever one protocol accepts, the clients of all five read, or it is skipped or shortened, and counted.
 * TEST_BRIDGE_SEED tries other messages.
 */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import kafkajs from "kafkajs";
import * as fc from "../../../support/fast-check.ts";
import { until } from "../../../support/until.ts";
import { FiveClients, type Headers } from "./five-clients.ts";

const seed = Number(process.env["TEST_BRIDGE_SEED"] ?? 1);
const MESSAGES = 60;

const ODD = [
  "",
  " ",
  "\r\n",
  "\t",
  "\0",
  "\x7f",
  "\x85",
  "\ufdd0",
  "\uffff",
  "\u{1fffe}",
  "\ufeff",
  "é",
  "😀",
  "+",
  "#",
  "/",
  "[",
  "9".repeat(30),
  "-1",
];
const NAMES = [
  ...["", "!", "__proto__", "constructor", "CC", "x-death", "quire-key", "n".repeat(300), "€".repeat(85)],
  ...["amqp-types", "amqp-timestamp", "amqp-priority", "amqp-routing-key", "amqp-content-type", "amqp-correlation-id"],
  ...[
    "mqtt-content-type",
    "mqtt-response-topic",
    "mqtt-user-properties",
    "mqtt-correlation-data",
    "mqtt-payload-format",
  ],
  ...[
    "rocketmq-keys",
    "rocketmq-tag",
    "rocketmq-message-id",
    "rocketmq-born-ms",
    "rocketmq-delivery-ms",
    "rocketmq-properties",
  ],
];
const word = fc.stringMatching(/^[a-z]{1,8}$/);
const odd = fc
  .array(fc.oneof(word, fc.constantFrom(...ODD)), { minLength: 1, maxLength: 3 })
  .map((parts) => parts.join(""));
const bytes = fc.uint8Array().map((array) => Buffer.from(array));
const long = (...sizes: number[]) => fc.constantFrom(...sizes).map((size) => "x".repeat(size));
const message = fc.record({
  key: fc.oneof(word, word, odd, odd, bytes, long(255, 256, 4_096, 4_097)),
  headers: fc.oneof(
    {
      weight: 8,
      arbitrary: fc.dictionary(
        fc.oneof(word, odd, fc.constantFrom(...NAMES)),
        fc.oneof(word, odd, bytes, long(256, 9_000, 45_000, 65_535)),
        { maxKeys: 4 },
      ),
    },
    fc.dictionary(word, word, { minKeys: 95, maxKeys: 130 }),
    fc.dictionary(word, long(45_000, 65_535), { minKeys: 3, maxKeys: 8 }),
  ),
  size: fc.oneof({ weight: 12, arbitrary: fc.nat(200) }, fc.constantFrom(8_184, 131_072, 1_040_000)),
});

/** The rule of libmosquitto. MQTT.js takes any text. */
const endsConnection = (text: string): boolean =>
  Array.from(text, (each) => each.codePointAt(0) ?? 0).some(
    (code) =>
      code < 0x20 || (code >= 0x7f && code <= 0x9f) || (code >= 0xfdd0 && code <= 0xfdef) || (code & 0xffff) >= 0xfffe,
  );
const summaryOf = (body: unknown): string => `${String(body).trimEnd()} of ${String(body).length}`;

/** Protocols act on these headers, or JavaScript clients cannot show them. */
const SPECIAL = /^(amqp|mqtt|rocketmq)-|^(__proto__|constructor|quire-key)$/;
/** These headers of well-formed messages are no content. */
const ENVELOPE =
  /^(amqp-(exchange|routing-key|delivery-mode)|mqtt-(qos|retain|client-id)|rocketmq-(message-id|born-ms|born-host))$/;
const isSame = (stored: Buffer, got: unknown): boolean =>
  got === `base64:${stored.toString("base64")}` ||
  (Buffer.isBuffer(got) ? stored.equals(got) : stored.toString() === String(got));

/**
 * Asserts that a count covers each delivery that lacks a header of its record, and no delivery that is certainly whole.
 */
function assertCounted(
  reader: string,
  count: number,
  deliveries: ReadonlyMap<string, Headers>,
  records: ReadonlyMap<string, Headers>,
  forged: Set<string>,
) {
  let [lacking, doubtful] = [0, 0];
  for (const [summary, got] of deliveries) {
    const stored = records.get(summary) ?? assert.fail(summary);
    const isMissing = ([name, value]: Headers[number]): boolean =>
      !got.some((header) => header[0] === name && isSame(value as Buffer, header[1]));
    if (stored.some((header) => !SPECIAL.test(header[0]) && isMissing(header))) lacking += 1;
    else if (forged.has(summary) || stored.some(([name]) => SPECIAL.test(name) && !ENVELOPE.test(name))) doubtful += 1;
  }
  assert.ok(
    count >= lacking && count <= lacking + doubtful,
    `${reader}: ${count} are counted, ${lacking} lack a header, and ${doubtful} more may lack one`,
  );
}

let clients: FiveClients;
before(async () => {
  clients = await FiveClients.start();
});
after(() => clients?.[Symbol.asyncDispose]());

test(`each of the 25 pairs of protocols passes on all accepted messages (seed ${seed})`, async () => {
  await clients.create("any");
  await clients.quire.mqtt().map("#", "any");
  const [accepted, toDevice, texts]: [string[], string[], string[]] = [[], [], []];
  const [atDevice, records, forged] = [new Map<string, Headers>(), new Map<string, Headers>(), new Set<string>()];
  await clients.subscribe("#", (body, headers = [], strings = []) => {
    atDevice.set(summaryOf(body), headers);
    toDevice.push(summaryOf(body));
    texts.push(...strings);
  });
  const shortened = (protocol: string): Promise<number> =>
    clients.metric(`quire_shortened_deliveries_total{protocol="${protocol}"`);
  const writers = Object.entries(await clients.writers("any"));
  const rounds: { name: string; count: number; deliveries: Map<string, Headers> }[] = [];
  // Special headers leave doubt whether a delivery is whole, so they have rounds of their own.
  for (const isForged of [false, true]) {
    for (const [at, [writer, write]] of writers.entries()) {
      const earlier = await shortened("mqtt");
      for (const [number, { size, ...rest }] of (
        await fc.sample(message, { seed: seed * 5 + at, numRuns: MESSAGES })
      ).entries()) {
        // A name with $ belongs to another topic.
        if (
          String(rest.key).startsWith("$") ||
          Object.keys(rest.headers).some((name) => SPECIAL.test(name)) !== isForged
        )
          continue;
        const body = `${writer} ${number}`.padEnd(size);
        const [{ status }] = await Promise.allSettled([write({ ...rest, body })]);
        if (status === "fulfilled") accepted.push(summaryOf(body));
        if (isForged) forged.add(summaryOf(body));
      }
      const [binary, last] = [`${writer} binary ${isForged}`, `${writer} last ${isForged}`];
      await write({ key: "binary", body: binary, headers: { binary: Buffer.of(255) } });
      await write({ key: "last", body: last });
      accepted.push(summaryOf(binary), summaryOf(last));
      await until(() => toDevice.includes(summaryOf(last)));
      rounds.push({
        name: `${writer} to MQTT`,
        count: (await shortened("mqtt")) - earlier,
        deliveries: new Map(atDevice),
      });
      atDevice.clear();
    }
  }
  for (const [writer] of writers) {
    const count = accepted.filter((summary) => summary.startsWith(writer)).length;
    assert.ok(count >= MESSAGES / 4 + 4, `${writer} has accepted only ${count} messages`);
  }

  assert.deepEqual(texts.filter(endsConnection), []);
  assert.equal(toDevice.length + (await clients.metric("quire_mqtt_dropped_total")), accepted.length);
  for (const [reader, read] of Object.entries(clients.readers("any"))) {
    const protocol = /AMQP|RocketMQ/.exec(reader)?.[0].toLowerCase();
    const earlier = protocol === undefined ? 0 : await shortened(protocol);
    const [got, deliveries]: [string[], Map<string, Headers>] = [[], reader.startsWith("Quire") ? records : new Map()];
    const isDone = (): boolean => got.length >= accepted.length;
    await read((body, headers = []) => {
      got.push(summaryOf(body));
      deliveries.set(summaryOf(body), headers);
    }, isDone);
    await until(isDone, `${reader} has all messages`);
    assert.deepEqual(got.toSorted(), accepted.toSorted(), reader);
    if (protocol !== undefined)
      assertCounted(reader, (await shortened(protocol)) - earlier, deliveries, records, forged);
  }
  for (const { name, count, deliveries } of rounds) assertCounted(name, count, deliveries, records, forged);
});

test("a delivery counts as shortened exactly if it lacks a header", async () => {
  await clients.create("short");
  await clients.quire.mqtt().map("$short/#", "short");
  const counts = () =>
    Promise.all(
      ["mqtt", "amqp", "rocketmq"].map((name) => clients.metric(`quire_shortened_deliveries_total{protocol="${name}"`)),
    );
  const [earlier, got] = [await counts(), [] as unknown[]];
  const device = await clients.cluster.raw(1, { protocolVersion: 4 });
  await device.subscribe("$short/#");
  const producer = clients.kafka.producer();
  await producer.connect();
  const messages = [{}, { repeated: ["a", "b"] }, { ["n".repeat(300)]: "x" }, { "rocketmq-priority": "high" }].map(
    (headers) => ({
      key: "$short/a",
      value: "x",
      headers,
    }),
  );
  await producer.send({ topic: "short", messages });
  await producer.disconnect();
  for (const _ of messages) await device.receive();
  for (const reader of ["Stored AMQP queue", "RocketMQ consumer with gRPC"]) {
    const isDone = (): boolean => got.length === messages.length;
    got.length = 0;
    await clients.readers("short")[reader]?.((body) => got.push(body), isDone);
    await until(isDone);
  }
  assert.deepEqual(
    (await counts()).map((count, at) => count - (earlier[at] ?? 0)),
    [3, 1, 2],
  );
});

test("an AMQP stream skips and counts a record that only Kafka's compression has let in", async () => {
  await clients.create("packed");
  const producer = clients.kafka.producer();
  await producer.connect();
  const large = "x".repeat(3_000_000);
  for (const value of ["before", large, "after"])
    await producer.send({ topic: "packed", compression: kafkajs.CompressionTypes.GZIP, messages: [{ value }] });
  await producer.disconnect();
  const got: string[] = [];
  await clients.readers("packed")["AMQP stream"]?.(
    (body) => got.push(String(body).slice(0, 10)),
    () => true,
  );
  await until(() => got.includes("after"));
  assert.deepEqual([got, await clients.metric("quire_amqp_stream_skipped_total")], [["before", "after"], 1]);
});
