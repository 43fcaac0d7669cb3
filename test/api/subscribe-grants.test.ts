import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { CallStep } from "../../src/server/listener/grpc/active-call.ts";
import { until } from "../support/stubs.ts";
import { startEdge } from "./edge-fixture.ts";

const asBroker: CallStep = (call) => {
  call.context = { ...call.context, forwarded: true };
};

async function subscribed(context: TestContext) {
  const { view, lead, stubs } = await startEdge(context, { steps: [asBroker] });
  view.addTopic("orders", 2);
  const [slow, fast] = [lead("orders", 0), lead("orders", 1)];
  const stream = stubs.open("FetchService.Subscribe");
  context.after(() => stream.call.cancel());
  stream.send({ credit: { totalBytes: 1e12 } });
  const add = (partition: number, grantedBytes: number): void =>
    stream.send({
      add: { subscriptionId: partition + 1, topic: "orders", partition, position: { named: 1 }, grantedBytes },
    });
  const batchesOf = (partition: number): number =>
    stream.received.flatMap(({ batches }) => (batches?.subscriptionId === partition + 1 ? batches.batches : [])).length;
  return { slow, fast, stream, add, batchesOf };
}

test("a subscription gets batches only within its own credit, and holds up no other", async (context) => {
  const { slow, fast, stream, add, batchesOf } = await subscribed(context);
  for (const replica of [slow, fast]) for (const value of ["a", "b"]) replica.add([value]);
  add(0, 0);
  add(1, 1_000);
  await until(() => batchesOf(1) === 2);
  assert.equal(batchesOf(0), 0);

  stream.send({ grant: { subscriptionId: 7, bytes: 1 } });
  stream.send({ grant: { subscriptionId: 1, bytes: 1 } });
  await until(() => batchesOf(0) > 0);
  fast.add(["c"]);
  await until(() => batchesOf(1) === 3);
  assert.equal(batchesOf(0), 1);

  stream.send({ grant: { subscriptionId: 1, bytes: -1 } });
  await stream.endsWith("INVALID_FIELD");
});

test("on a stream of another broker, a read from disk holds up no other subscription", async (context) => {
  const { slow, fast, add, batchesOf } = await subscribed(context);
  slow.add(["a"]);
  slow.isCached = false;
  const read = slow.log.read.bind(slow.log);
  let finish: (() => void) | undefined;
  context.mock.method(slow.log, "read", async (...range: Parameters<typeof read>) => {
    if (finish === undefined) await new Promise<void>((resolve) => (finish = resolve));
    return read(...range);
  });
  add(0, 1_000);
  await until(() => finish !== undefined);
  fast.add(["a"]);
  add(1, 1_000);
  await until(() => batchesOf(1) === 1);

  finish?.();
  await until(() => batchesOf(0) === 1);
  slow.add(["b"]);
  await until(() => batchesOf(0) === 2);
});
