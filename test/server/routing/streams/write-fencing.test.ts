import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { limits, writeLimits } from "../../../../src/base/limits.ts";
import { writeFixture } from "./write-fixture.ts";

const OVERDUE_MS = writeLimits.timeoutMs + 200;

for (const why of ["its epochs for new queues are used up", "another partition has fenced it"] as const) {
  test(`a batch that was given up is fenced with its own producer id, although ${why}`, async (context) => {
    const { send, next, arrive, advance, deliver, producer, stored } = writeFixture(context);
    if (why === "its epochs for new queues are used up") producer.epochs = 2;
    const old = send("old");
    const late = await next();
    await advance(OVERDUE_MS);
    assert.equal(await old, "WRITE_OUTCOME_UNKNOWN");
    for (let period = 0; period < 3; period++) await advance(writeLimits.idleMs);
    void send("other", { partition: 1 });
    if (why === "another partition has fenced it")
      (await next()).answer(new QuireError("PRODUCER_FENCED", "a client has used the id"));
    await deliver();
    assert.deepEqual([stored(1), producer.ids], [["other"], 2]);

    void send("new");
    await deliver();
    await arrive(late);
    assert.deepEqual(stored(), ["new"]);
  });
}

test("a queue leaves the id of a batch that it has given up when its own partition fences that id", async (context) => {
  const { send, next, arrive, advance, deliver, stored } = writeFixture(context);
  void send("old");
  const late = await next();
  await advance(OVERDUE_MS);
  await arrive({
    ...late,
    request: { ...late.request, batch: { ...late.request.batch, producerEpoch: limits.sequenceMax } },
  });
  const result = send("new");
  await deliver();
  assert.deepEqual([await result, stored()], [1, ["old", "new"]]);
});

test("a queue that was freed begins above its former epoch", async (context) => {
  const { send, advance, deliver, stored } = writeFixture(context);
  for (const value of ["a", "b"]) {
    void send(value);
    await deliver();
    for (let period = 0; period < 3; period++) await advance(writeLimits.idleMs);
  }
  assert.deepEqual(stored(), ["a", "b"]);
});
