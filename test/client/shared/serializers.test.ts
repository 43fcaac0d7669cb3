import assert from "node:assert/strict";
import { test } from "node:test";
import { z } from "zod";
import { bytes, json, text } from "../../../src/client/index.ts";
import * as fc from "../../support/fast-check.ts";
import { clusterWithTopic } from "../../testing/support.ts";

function through(value: unknown): unknown {
  const written = json().serialize(value);
  return json().deserialize(written === undefined ? undefined : Buffer.from(written as string));
}

const STRINGS = [
  "1234567890123456789",
  "12e45678",
  "-0",
  " 7\n",
  "true",
  "null",
  '"quoted"',
  '{"a":1}',
  "[]",
  "",
  "half \ud83d",
  "\ufeff7",
  "a1b2",
];

test("the default serializer writes JSON, but keeps strings, bytes and null", () => {
  for (const value of [{ a: [1, null, "é"] }, 7, true, "hello", null, []]) assert.deepEqual(through(value), value);
  assert.deepEqual(through(Buffer.from([0xff, 0x00])), Buffer.from([0xff, 0x00]));
  assert.equal(text.deserialize(Buffer.from("123")), "123");
  assert.deepEqual(bytes.deserialize(Buffer.from([1, 2])), Buffer.from([1, 2]));
});

test("a promise is refused, instead of being written as an empty object", () => {
  assert.throws(() => json().serialize(Promise.resolve({ id: 7 })), { reason: "INVALID_FIELD", message: /await it/ });
  assert.equal(json().serialize({}), "{}");
});

test("property: every string is read back as that string", async () => {
  const pieces = fc.string({
    unit: fc.constantFrom(...'019.eE+- \t\n\r"{}[]:,', "true", "null", "\ud83d", "\ude00"),
    maxLength: 5,
  });
  await fc.assert(
    fc.property(pieces, (value) => through(value) === value),
    { numRuns: 1_000, examples: STRINGS.map((value) => [value]) },
  );
});

test("only strings that need them get quotes, and stored records without quotes are read as JSON", () => {
  for (const value of ["tea", "", "007", "1.2.3", "[info] started", "{", "7 dwarfs", "😀"])
    assert.equal(json().serialize(value), value);
  assert.equal(json().serialize("7"), '"7"');
  assert.equal(json().deserialize(Buffer.from("7")), 7);
});

test("a value of which JSON would keep nothing is refused", () => {
  for (const value of [new Map([[1, 2]]), new Set([1]), new ArrayBuffer(4), new Error("broken"), /a/])
    assert.throws(() => json().serialize(value), { reason: "INVALID_FIELD", message: /cannot be written as JSON/ });
  for (const value of [Object.create(null), new (class Empty {})(), { absent: undefined }, new Map()])
    assert.equal(json().serialize(value), "{}");
});

test("NaN, Infinity and an invalid Date are refused, because they would be read as null", () => {
  for (const value of [Number.NaN, 1 / 0, new Date(Number.NaN)])
    assert.throws(() => json().serialize(value), { reason: "INVALID_FIELD", message: /cannot be written as JSON/ });
});

test("QUIRE_JSON_STRINGS=raw is refused where it would have changed a record", (context) => {
  context.after(() => delete process.env["QUIRE_JSON_STRINGS"]);
  process.env["QUIRE_JSON_STRINGS"] = "raw";
  assert.equal(through("tea"), "tea");
  assert.throws(() => through('{"a":1}'), { reason: "INVALID_SETTING", message: /use the serializer text/ });
});

test("strings stay strings in sends, transactions, jobs, dead letters, schedules, tables, requests and replies", async (context) => {
  const { cluster, quire } = await clusterWithTopic(context, { brokers: 1 });
  const create = async (name: string) => {
    await quire.topic(name).create({ partitions: 1 });
    return quire.topic<string>(name);
  };
  const valuesOf = async (name: string): Promise<unknown[]> => {
    const values = [];
    for await (const { value } of quire.topic(name).read({ to: "latest" })) values.push(value);
    return values;
  };
  const [sent, scheduled, asked] = await Promise.all([
    create("sent"),
    create("scheduled"),
    create("asked"),
    create("rejects"),
    create("rows"),
  ]);
  const table = await quire.topic<string>("rows").table();
  await asked.respond("echo", (value) => value);
  await sent.sendAll(STRINGS);
  await quire.transaction((tx) => STRINGS.forEach((value) => tx.send(sent, value)));
  for (const [at, value] of STRINGS.entries()) {
    await sent.send(value);
    await quire.topic("sent", { schema: z.string() }).send(value);
    await scheduled.schedule(`s${at}`, value, { everyMs: 10_000 });
    await table.set("key", value);
    assert.deepEqual([table.get("key"), await asked.request(value)], [value, value]);
  }
  const jobs: string[] = [];
  await sent.work("jobs", (value, job) => job.deadLetter(String(jobs.push(value))), { deadLetterTopic: "buried" });
  await sent.consume("consumer", () => assert.fail("refused"), {
    retries: { attempts: 1 },
    onFailure: { deadLetter: "rejects" },
  });
  await cluster.clock.advance("12 seconds");

  const all = [...STRINGS, ...STRINGS, ...STRINGS.flatMap((value) => [value, value])];
  assert.deepEqual([await valuesOf("sent"), await valuesOf("rejects"), jobs], [all, all, all]);
  assert.deepEqual((await valuesOf("buried")).sort(), all.toSorted());
  assert.deepEqual((await valuesOf("scheduled")).sort(), STRINGS.toSorted());
});
