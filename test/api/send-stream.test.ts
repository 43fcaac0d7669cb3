import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { createMethodTable } from "../../src/api/method-table.ts";
import { enforceQuotas } from "../../src/server/listener/grpc/enforce-quotas.ts";
import { fromStatus } from "../../src/wire/status.ts";
import { createQuotas } from "../support/quotas.ts";
import { type Message, until } from "../support/stubs.ts";
import { startEdge } from "./edge-fixture.ts";

/** A broker that leads both partitions of `orders`. Its quotas have a clock that only the test moves. */
async function start(context: TestContext) {
  const { quotas, ...quotaParts } = createQuotas();
  const edge = await startEdge(context, { steps: [enforceQuotas(quotas, createMethodTable(), () => {})] });
  context.after(() => edge.routing.writer.close());
  edge.view.addTopic("orders", 2);
  edge.admin.answer = () => ({ producerId: 1, epoch: 0, epochs: 1 });
  return {
    ...edge,
    ...quotaParts,
    slow: edge.lead("orders", 0),
    fast: edge.lead("orders", 1),
    stream: edge.stubs.open("ProduceService.Send"),
  };
}

const request = (partition: number, count = 1): Message => ({
  topic: "orders",
  partition,
  records: new Array(count).fill({ value: Buffer.from("v") }),
});
const placesOf = ({ records }: Message): string[] =>
  records.map(({ partition, offset }: Message) => `${partition}@${offset}`);

test("responses have the order of the requests, although a later partition commits first", async (context) => {
  const { stream, slow, fast } = await start(context);
  slow.commitsAtOnce = false;
  for (const message of [request(0, 2), request(7), request(1)]) stream.send(message);
  stream.call.end();
  await until(() => fast.commitIndex > 0);
  slow.commitAll();
  await stream.endsWith("ok");
  assert.deepEqual(stream.received.map(placesOf), [["0@0", "0@1"], [], ["1@0"]]);
  assert.deepEqual(
    stream.received.map(({ error }) => error && fromStatus(error).reason),
    [null, "PARTITION_NOT_FOUND", null],
  );
  assert.equal(stream.received[0].records[0].replicasOnDisk, 2);
});

test("a quota delays requests, counts each of them once, and is named in the next response", async (context) => {
  const { stream, set, clock, warnings, fast } = await start(context);
  set("", "*", { recordsInPerSecond: 10 });
  stream.send(request(1, 29));
  stream.send(request(1));
  await stream.next();
  await until(() => warnings.length > 0);
  assert.equal(fast.log.endOffset, 29);
  clock.advance(2_000);
  assert.deepEqual(placesOf(await stream.next()), ["1@29"]);
  assert.equal(stream.received.find(({ throttle }) => throttle)?.throttle.quota, "records_in_per_second");
  stream.call.cancel();
});

test("the records of a stream that the client cancels are still written", async (context) => {
  const { stream, slow, routing, server } = await start(context);
  slow.commitsAtOnce = false;
  stream.send(request(0));
  await until(() => slow.proposals === 1);
  const { bytes } = routing.writer;
  stream.send(request(0));
  await until(() => routing.writer.bytes > bytes);
  stream.call.cancel();
  await until(() => server.streams === 0);
  slow.commitAll();
  await until(() => slow.log.endOffset === 2);
});

test("a broker that stops answers a request that is not committed yet, and then ends the stream", async (context) => {
  const { stream, slow, server, stubs } = await start(context);
  slow.commitsAtOnce = false;
  stream.send(request(0));
  await until(() => slow.proposals === 1);
  const stopped = server.stop(2_000);
  slow.commitAll();
  await stream.endsWith("SHUTTING_DOWN");
  assert.deepEqual(stream.received.map(placesOf), [["0@0"]]);
  stubs.close();
  await stopped;
});
