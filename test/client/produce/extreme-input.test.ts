import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { checkCompatibility, QuireError, type SendOptions } from "../../../src/client/index.ts";
import { circular, deepList, HUGE_TEXT } from "../../support/extreme-values.ts";
import { connected } from "../harness.ts";

/** V8 writes plain objects without recursion, but not those with `toJSON`. */
const endless = (): object => ({ toJSON: () => [endless()] });

test("a value that JSON cannot express is refused with the reason", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t", 1);
  const topic = quire.topic("t");
  await assert.rejects(topic.send(endless()), {
    reason: "INVALID_FIELD",
    message: /^the value is nested too deeply for JSON, whose limit is/,
  });
  await assert.rejects(topic.send(circular()), { reason: "INVALID_FIELD", message: /^the value contains itself/ });
  const own = new RangeError("the program's own error");
  await assert.rejects(topic.send({ toJSON: () => assert.fail(own) }), (thrown) => thrown === own);
});

test("an extreme option of send gets a short error", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t", 1);
  const names = ["timestampMs", "partition", "priority", "delayMs", "deliverAt", "jobId", "tenant", HUGE_TEXT];
  for (const value of [deepList(), circular(), HUGE_TEXT, Object.create(null)]) {
    const headers = [[value], [{ key: value, value: 7 }]].map((list) => ({ headers: list }));
    for (const options of [...names.map((name) => ({ [name]: value })), ...headers]) {
      const error: unknown = await quire
        .topic("t")
        .send(1, options as SendOptions)
        .catch((thrown: unknown) => thrown);
      assert.ok(error instanceof QuireError && error.status === "INVALID_ARGUMENT", inspect(error));
      assert.ok(JSON.stringify([error.message, error.details, error.fields]).length < 1_000, error.message);
    }
  }
});

test("an extreme schema gets a short answer", async () => {
  const check = (old: object, next: object) =>
    checkCompatibility({ format: "json-schema", definition: old }, { format: "json-schema", definition: next }, "full");
  await assert.rejects(check({}, circular()), { reason: "INVALID_FIELD", message: /^the definition contains itself/ });
  const { problems } = await check(
    { properties: { [HUGE_TEXT]: { type: "string" } } },
    { properties: { [HUGE_TEXT]: { type: "number" } } },
  );
  assert.match(problems[0]?.path ?? "", /^\$\.x{98}… \(200,002 characters\)$/);
  const nested = { format: "protobuf", definition: "message A {".repeat(1_000) + "}".repeat(1_000) } as const;
  await assert.rejects(checkCompatibility(nested, nested, "full"), {
    reason: "INVALID_SCHEMA",
    message: /the limit is 32 levels for messages/,
  });
});
