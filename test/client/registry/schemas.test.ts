import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { checkCompatibility, type QuireError } from "../../../src/client/index.ts";
import { startTestCluster } from "../../../src/testing/index.ts";

const allowing = (...values: string[]) => ({ format: "json-schema", definition: { enum: values } }) as const;

async function start(context: TestContext, brokers = 1) {
  const cluster = await startTestCluster({ brokers, seed: 1 });
  context.after(() => cluster.stop());
  const quire = await cluster.connect();
  return { cluster, quire, schemas: quire.schemas() };
}

test("a subject numbers its versions, knows them again, and refuses an incompatible one", async (context) => {
  const { quire, schemas } = await start(context);
  assert.deepEqual(await schemas.check("orders", allowing("a")), {
    isCompatible: true,
    compatibility: "backward",
    problems: [],
    version: undefined,
  });
  await assert.rejects(schemas.get("orders"), { reason: "SCHEMA_NOT_FOUND" });
  assert.deepEqual(await quire.topics(), []);
  const register = async (...values: string[]) => {
    const { version, isNew } = await schemas.register("orders", allowing(...values));
    return `${version} ${isNew}`;
  };
  assert.deepEqual(
    [await register("a"), await register("a", "b"), await register("a")],
    ["1 true", "2 true", "1 false"],
  );
  const fields = [{ field: "$", description: 'the old schema allows "a", and the new schema does not' }];
  await assert.rejects(register("b"), {
    reason: "SCHEMA_INCOMPATIBLE",
    message: /backward compatibility with version 2/,
    fields,
  });
  await schemas.setCompatibility("orders", "forward");
  assert.equal(await register("b"), "3 true");
  assert.equal((await schemas.get("orders", { version: 2 })).definition, '{"enum":["a","b"]}');
  await assert.rejects(schemas.get("orders", { version: 4 }), { message: /latest version is 3/ });
  assert.deepEqual(await schemas.subjects(), [
    { subject: "orders", compatibility: "forward", version: 3, format: "json-schema" },
  ]);
});

for (const acks of ["quorum", "none"] as const) {
  test(`of concurrent registrations that exclude each other, one succeeds, with acks ${acks} and a broker that dies`, async (context) => {
    const { cluster, quire, schemas } = await start(context, 3);
    await schemas.register("orders", allowing("a"));
    const clients = await Promise.all([1, 2, 3, 4].map(() => cluster.connect({ acks })));
    const outcomes = clients.map((client, n) =>
      client
        .schemas()
        .register("orders", allowing("a", `only ${n}`))
        .then(
          ({ version }) => String(version),
          ({ reason }: QuireError) => reason,
        ),
    );
    const topic = quire.topic("quire.schemas");
    cluster.kill((await topic.partitions())[0]?.leader ?? 1);
    assert.deepEqual((await Promise.all(outcomes)).sort(), [
      "2",
      "SCHEMA_INCOMPATIBLE",
      "SCHEMA_INCOMPATIBLE",
      "SCHEMA_INCOMPATIBLE",
    ]);
    assert.equal((await schemas.versions("orders")).length, 2);
    assert.ok(((await topic.offsets("latest")).get(0) ?? 0) > 2, "the registrations have not overlapped");
  });
}

test("concurrent first registrations that fit each other all get a version", async (context) => {
  const { schemas } = await start(context);
  const registered = await Promise.all(
    ["a", "b", "c"].map((title) => schemas.register("orders", { format: "json-schema", definition: { title } })),
  );
  assert.deepEqual(registered.map(({ version }) => version).sort(), [1, 2, 3]);
});

test("records in the documented format count, and malformed or outdated ones do not", async (context) => {
  const { quire, schemas } = await start(context);
  await schemas.register("orders", allowing("a"));
  const change = (revision: number, definition: unknown) => ({
    subject: "orders",
    revision,
    compatibility: "full",
    schema: { format: "json-schema", definition },
  });
  await quire
    .topic("quire.schemas")
    .sendAll([
      "{",
      null,
      change(1, "true"),
      change(3, "true"),
      change(2, 7),
      { ...change(2, ""), schema: null },
      change(2, "{}"),
    ]);
  assert.deepEqual(
    (await schemas.versions("orders")).map(({ definition }) => definition),
    ['{"enum":["a"]}', "{}"],
  );
});

test("nothing is registered in a topic that forgets records", async (context) => {
  const { quire, schemas } = await start(context);
  await quire.topic("quire.schemas").create();
  await assert.rejects(schemas.register("orders", allowing("a")), {
    reason: "INVALID_SETTING",
    message: /unlimited retention/,
  });
});

test("general calls cannot remove a part of the schemas, but can repair and delete their topic", async (context) => {
  const { quire, schemas } = await start(context, 3);
  const topic = quire.topic("quire.schemas");
  await topic.create({ partitions: 1, settings: { retentionMs: 3_600_000 } });
  for (const retentionMs of [7_200_000, 0]) await topic.update({ settings: { retentionMs } });
  await schemas.register("orders", allowing("a"));
  const refusal = { reason: "PRECONDITION_FAILED", message: /quire topic delete quire\.schemas/ };
  for (const settings of [
    { retentionMs: 3_600_000 },
    { retentionBytes: 2 ** 30 },
    { cleanup: "compact" },
    { flush: "interval" },
  ] as const) {
    await assert.rejects(topic.update({ settings }), refusal);
  }
  await assert.rejects(topic.trim(0, 1), refusal);
  assert.equal((await schemas.get("orders")).version, 1);
  await topic.delete();
  assert.deepEqual(await schemas.subjects(), []);
});

test("a Protobuf file keeps the message type of its subject, wherever other messages are added", async (context) => {
  const { schemas } = await start(context);
  const file = (messages: string) =>
    ({ format: "protobuf", definition: `syntax = "proto3"; package shop; ${messages}` }) as const;
  const withRefund = (type: string) => file(`message Refund { int64 cents = 1; } message Order { ${type} id = 1; }`);
  const first = file("message Order { int64 id = 1; }");
  await assert.rejects(schemas.register("orders", withRefund("int64")), {
    reason: "INVALID_SCHEMA",
    message: /several messages, such as Refund and Order/,
  });
  await schemas.register("orders", first);
  assert.equal((await checkCompatibility(first, withRefund("string"))).isCompatible, false);
  assert.equal((await schemas.check("orders", withRefund("string"))).isCompatible, false);
  await assert.rejects(schemas.register("orders", withRefund("string")), { reason: "SCHEMA_INCOMPATIBLE" });
  assert.equal((await schemas.register("orders", withRefund("int64"))).message, "shop.Order");
  assert.equal((await schemas.register("orders", file("message Purchase { int64 id = 1; }"))).message, "shop.Purchase");
  assert.equal((await schemas.register("orders", withRefund("int64"))).version, 2);
});
