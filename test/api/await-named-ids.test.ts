import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { awaitNamedIds } from "../../src/api/await-named-ids.ts";
import { createMethodTable } from "../../src/api/method-table.ts";
import { ownedId } from "../../src/base/access/producer-owner.ts";
import { ownCall } from "../../src/base/call-context.ts";
import type { ActiveCall } from "../../src/server/listener/grpc/active-call.ts";
import { produceService, transactionService } from "../../src/wire/services.ts";
import { linkBrokers } from "../server/routing/linked-brokers.ts";
import { FakeClock } from "../support/fake-clock.ts";

const NAMED_ID = 7;

function laggingBroker(testContext: TestContext) {
  const { view, routing } = linkBrokers(testContext).asked;
  view.isProducerIdReserved = () => false;
  const step = awaitNamedIds({ ...routing, clock: new FakeClock() }, createMethodTable());
  const callOf = (method: string, request: unknown, principal: string | undefined, forwarded = false) =>
    ({
      method,
      request,
      context: { ...ownCall(() => 60_000), caller: { principal, address: "" }, forwarded },
    }) as ActiveCall;
  return { view, step, callOf };
}

test("the requests of a user wait until the broker knows the id of their named producer", async (testContext) => {
  const { view, step, callOf } = laggingBroker(testContext);
  const stream = callOf(produceService.Produce.path, undefined, "ada");
  await step(stream);
  const waits = [
    step(callOf(produceService.Append.path, { producerId: NAMED_ID }, "ada")),
    step(callOf(transactionService.RegisterProducer.path, { namedProducerId: NAMED_ID }, "ada")),
    step(callOf(transactionService.AddProgress.path, { producerId: NAMED_ID, progress: null }, "ada")),
    stream.beforeMessage?.({ batches: [{ batch: null }, { batch: { producerId: NAMED_ID } }] }),
  ];
  assert.ok(waits.every((wait) => wait instanceof Promise));
  view.isProducerIdReserved = () => true;
  view.changed();
  await Promise.all(waits);
});

test("a producer id that the broker does not look up causes no wait", (testContext) => {
  const { step, callOf } = laggingBroker(testContext);
  const { path } = produceService.Append;
  assert.equal(step(callOf(path, { producerId: ownedId(NAMED_ID, "ada") }, "ada")), undefined);
  assert.equal(step(callOf(path, { producerId: NAMED_ID }, undefined)), undefined);
  assert.equal(step(callOf(path, { producerId: NAMED_ID }, "ada", true)), undefined);
});
