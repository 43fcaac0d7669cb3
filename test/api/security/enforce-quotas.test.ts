import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Metadata } from "@grpc/grpc-js";
import { createMethodTable } from "../../../src/api/method-table.ts";
import { ActiveCall } from "../../../src/server/listener/grpc/active-call.ts";
import { enforceQuotas } from "../../../src/server/listener/grpc/enforce-quotas.ts";
import { copyService } from "../../../src/wire/services.ts";
import { createQuotas } from "../../support/quotas.ts";
import { type Message, Stubs, stalls, until } from "../../support/stubs.ts";
import { startEdge } from "../edge-fixture.ts";
import { message, results } from "../produce-messages.ts";

/** A broker whose quotas have a clock of their own, which only the test moves. */
async function start(context: TestContext) {
  const parts = createQuotas();
  const step = enforceQuotas(parts.quotas, createMethodTable(), (address, closed) =>
    edge.server.whenDisconnected(address, closed),
  );
  const edge: Awaited<ReturnType<typeof startEdge>> = await startEdge(context, {
    steps: [step],
    limits: { streamHeartbeatMs: 40 },
  });
  edge.view.addTopic("orders", 1);
  return { ...edge, ...parts, replica: edge.lead("orders", 0) };
}
const records = (count: number): Message[] => Array.from({ length: count }, () => ({ value: Buffer.alloc(100) }));
const values = (count: number): string[] => Array.from({ length: count }, () => "v");

test("a quota that is set on an open Produce stream delays its batches, loses none, and is named in the next response", async (context) => {
  const { stubs, clock, set, warnings } = await start(context);
  const stream = stubs.open("ProduceService.Produce");
  stream.send({ batches: [message(1, values(50))] });
  await results(stream, 1);
  set("", "*", { recordsInPerSecond: 10 });
  const negative = message(2, ["v"]);
  stream.send({
    batches: [{ ...negative, batch: { ...negative.batch, recordCount: -1_000 } }, message(3, values(29))],
  });
  for (const id of [4, 5]) stream.send({ batches: [message(id, values(10))] });
  stream.call.end();
  await until(() => warnings.length > 0);
  clock.advance(1_999);
  await stalls(() => stream.received.length);
  assert.equal((await results(stream, 3)).length, 3);
  clock.advance(1);
  await results(stream, 4);
  assert.deepEqual(stream.received.find(({ throttle }) => throttle)?.throttle.quota, "records_in_per_second");
  set("", "*", {});
  await stream.endsWith("ok");
  assert.deepEqual(
    (await results(stream, 5)).slice(2).map(({ baseOffset }) => baseOffset),
    [50, 79, 89],
  );
  assert.ok(
    stream.received.every((response) => response.results.length > 0),
    "a client without the header expects a result in every response",
  );
});

test("a throttled Subscribe stream holds records back, and sends heartbeats that name the quota", async (context) => {
  const { stubs, replica, clock, set } = await start(context);
  set("", "*", { recordsOutPerSecond: 10 });
  for (let batch = 0; batch < 3; batch++) replica.add(values(20));
  const stream = stubs.open("FetchService.Subscribe");
  context.after(() => stream.call.cancel());
  stream.send({ add: { subscriptionId: 1, topic: "orders", partition: 0, position: { named: 1 } } });
  stream.send({ credit: { totalBytes: 1e9 } });
  const count = (step: string): number => stream.received.filter((each) => each.step === step).length;
  await until(() => count("heartbeat") >= 5 && stream.received.some(({ throttle }) => throttle));
  assert.equal(count("batches"), 1);
  assert.deepEqual(stream.received.find(({ throttle }) => throttle).throttle, {
    quota: "records_out_per_second",
    limit: 10,
    delayMs: 1_100,
  });
  clock.advance(1_100);
  await until(() => count("batches") === 2);
  set("", "*", {});
  await until(() => count("batches") === 3);
});

test("an Append waits for its turn, or is refused unwritten if its deadline is too near", async (context) => {
  const { stubs, clock, set } = await start(context);
  set("", "app", { bytesInPerSecond: 100 });
  const append = (count: number, clientId: string, deadlineMs: number): Promise<Message> =>
    stubs.ask(
      "ProduceService.Append",
      { topic: "orders", records: records(count) },
      { metadata: { "quire-client-id": clientId }, deadlineMs },
    );
  await append(101, "app", 60_000);
  await assert.rejects(append(1, "app", 60_000), {
    reason: "THROTTLED",
    retryAfterMs: 100_010,
    message: /client id app limits bytes_in_per_second to 100/,
  });
  const timers = clock.timers;
  const waiting = append(1, "app", 200_000);
  await until(() => clock.timers > timers);
  assert.equal((await append(1, "other", 60_000)).records[0].offset, 101);
  clock.advance(100_010);
  assert.equal((await waiting).records[0].offset, 102);
});

test("the records of a Fetch delay the next one", async (context) => {
  const { stubs, replica, set } = await start(context);
  set("", "*", { recordsOutPerSecond: 1 });
  replica.add(values(100));
  const fetch = (): Promise<Message> => stubs.ask("FetchService.Fetch", { topic: "orders", partition: 0, offset: 0 });
  await fetch();
  await assert.rejects(fetch(), { reason: "THROTTLED", retryAfterMs: 100_000 });
});

test("a connection above the limit is refused until an idle one closes, but may renew leases", async (context) => {
  const { stubs, server, set } = await start(context);
  set("", "*", { connections: 1 });
  const second = new Stubs(server.address, { "grpc.use_local_subchannel_pool": 1 });
  context.after(() => second.close());
  await stubs.ask("ClusterService.GetMetadata", {});
  await assert.rejects(second.ask("ClusterService.GetMetadata", {}), { reason: "THROTTLED", retryAfterMs: 1_000 });
  await second.open("ProduceService.Produce").endsWith("THROTTLED");
  await second.ask("QueueService.RenewLeases", { workers: [{ queueId: 1, workerId: "worker" }] });
  stubs.close();
  await until(() => second.ask("ClusterService.GetMetadata", {}).then(Boolean, () => false));
});

test("the first of the copies that were admitted together keeps its turn, although a stream has used the quota meanwhile", async () => {
  const { quotas, set } = createQuotas();
  set("", "*", { bytesOutPerSecond: 10 });
  const received = {
    getPath: () => copyService.ReadCopy.path,
    getPeer: () => "client",
    metadata: new Metadata(),
    sendMetadata() {},
  };
  const admit = async (): Promise<ActiveCall> => {
    const call = new ActiveCall(received, { isStream: false, request: {}, remainingMs: () => 10_000 });
    await enforceQuotas(quotas, createMethodTable(), () => {})(call);
    return call;
  };
  const [first, second] = [await admit(), await admit()];
  quotas.meter({ user: undefined, clientId: "" }).charge({ bytesOutPerSecond: 1_000 });
  const answer = { batches: [{ recordCount: 1, records: Buffer.alloc(1) }] };
  assert.equal(first.beforeAnswer?.(answer), undefined);
  assert.throws(() => second.beforeAnswer?.(answer), { reason: "THROTTLED" });
});
