import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../../src/base/errors.ts";
import type { ConsumingMethod } from "../../../../../src/protocols/amqp/listener/channel/channel-port.ts";
import { amqpLimits } from "../../../../../src/protocols/amqp/model/amqp-limits.ts";
import { amqpQueueNotFound } from "../../../../../src/protocols/amqp/model/amqp-refusals.ts";
import { longField, textField } from "../../../../../src/protocols/amqp/model/field-table.ts";
import { REPLY_TO } from "../../../../../src/protocols/amqp/service/temporary/temporary-port.ts";
import { ack, cancel, consume, get, messageOf, nack, openChannel, qos } from "./consuming-fixture.ts";

test("a prefetch limit applies to each later consumer, and neither to gets nor to consumers without acknowledgements", async () => {
  const { a, b, c, run } = openChannel();
  for (const queue of [a, b, c]) queue.fill(4);
  assert.equal(
    await run(qos(2), consume("a", { noWait: false }), qos(1), consume("b")),
    "qos-ok consume-ok 1:a1 2:a2 qos-ok 3:b1",
  );
  assert.equal(await run(get("b"), ack(4)), "4:b2");
  assert.equal(await run(ack(3, true)), "5:a3 6:a4 7:b3");
  assert.equal(await run(consume("c", { noAck: true })), "8:c1 9:c2 10:c3 11:c4");
});

test("results that arrive together reach each source in one call for each run, and multiple covers only unsettled tags", async () => {
  const { a, b, run } = openChannel();
  a.fill(5);
  b.fill(2);
  await run(consume("a"), consume("b"), ack(2), ack(3, true), nack(4, false), nack(6, true, true));
  await run(ack(0, true));
  assert.deepEqual(a.calls, ["ack a2,a1,a3", "reject a4", "requeue a5"]);
  assert.deepEqual(b.calls, ["requeue b1", "ack b2"]);
});

test("a requeued message is back in its queue before its credit is", async () => {
  const { a, run, received } = openChannel();
  let finish = (): void => {};
  a.fill(2).settling = new Promise((resolve) => (finish = resolve));
  await run(qos(1), consume("a"));
  assert.equal(await run(nack(1, true)), "");
  finish();
  assert.equal(await received(), "2:a2");
});

test("a get waits for earlier requeues but not for acknowledgements, and other methods hurry those", async () => {
  const { a, run, received, consuming } = openChannel();
  let finish = (): void => {};
  a.fill(4).settling = new Promise((resolve) => (finish = resolve));
  assert.equal(await run(get("a"), ack(1), get("a", true), get("a")), "1:a1 2:a2 3:a3");
  assert.equal(a.isHurried, false);
  void consuming.settled();
  assert.equal(a.isHurried, true);

  const got = run(nack(3, true), get("a"));
  assert.equal(await received(), "");
  finish();
  assert.equal(await got, "4:a4");
});

test("wrong requests get the replies of RabbitMQ", async () => {
  const cases: [RegExp, ...ConsumingMethod[]][] = [
    [/^PRECONDITION_FAILED - unknown delivery tag 1$/, get("a"), ack(1), ack(1)],
    [/^PRECONDITION_FAILED - unknown delivery tag 2$/, get("a"), ack(2, true)],
    [/^PRECONDITION_FAILED - unknown delivery tag 1$/, get("a", true), ack(1)],
    [/^PRECONDITION_FAILED - unknown delivery tag 0$/, ack(0)],
    [/^NOT_ALLOWED - attempt to reuse consumer tag 'a'$/, consume("a"), consume("a")],
    [/^NOT_IMPLEMENTED - prefetch_size/, { kind: "basic.qos", prefetchSize: 1, prefetchCount: 0, global: false }],
    [/^NOT_IMPLEMENTED - requeue=false/, { kind: "basic.recover", requeue: false }],
    [
      /^PRECONDITION_FAILED - invalid arg 'x-priority'/,
      consume("a", { arguments: [["x-priority", textField("high")]] }),
    ],
    [/^PRECONDITION_FAILED - consumer prefetch count is not set for stream/, consume("c")],
    [/^NOT_IMPLEMENTED - automatic acknowledgement not supported by stream/, qos(1), consume("c", { noAck: true })],
    [/^PRECONDITION_FAILED - reply consumer cannot acknowledge/, consume(REPLY_TO)],
    [
      /^PRECONDITION_FAILED - reply consumer already set/,
      consume(REPLY_TO, { noAck: true }),
      consume(REPLY_TO, { noAck: true, consumerTag: "" }),
    ],
    [/^NOT_FOUND - no previously declared queue/, get("")],
  ];
  for (const [expected, ...methods] of cases) {
    const { a, c, run, client } = openChannel();
    a.fill(1);
    c.kind = "stream";
    await run(...methods);
    assert.match(client.failure, expected);
  }
});

test("a cancelled consumer gets nothing more and requeues nothing, and its source closes with its last result", async () => {
  const { a, run } = openChannel();
  a.fill(3);
  await run(qos(2), consume("a"));
  assert.equal(await run(cancel("a"), cancel("unknown"), ack(1)), "cancel-ok cancel-ok");
  assert.deepEqual(a.calls, ["cancel", "ack a1"]);
  await run(ack(2));
  assert.deepEqual(a.calls.slice(2), ["ack a2", "close"]);
  assert.equal(await run(consume("a")), "3:a3");
});

test("only a client with the capability learns that its queue is deleted; a withdrawn permission closes the channel of another client", async () => {
  const denied = new QuireError("PERMISSION_DENIED", "no");
  for (const [capabilities, isDenied, expected] of [
    [["consumer_cancel_notify"], false, ["cancel", ""]],
    [["consumer_cancel_notify"], true, ["cancel", ""]],
    [[], false, ["", ""]],
    [[], true, ["", "ACCESS_REFUSED - no"]],
  ] as const) {
    const { a, run, received, client } = openChannel({ capabilities: [...capabilities] });
    await run(consume("a"));
    if (isDenied) client.withdraw(denied);
    else a.consumer?.cancelled(amqpQueueNotFound(a.spec));
    a.fill(1).pump();
    assert.deepEqual([await received(), client.failure], expected);
  }
});

test("a client that lags gets no deliveries, and those without acknowledgements stay in the queue until they are written", async () => {
  const { a, run, received, client, consuming } = openChannel();
  await run(consume("a", { noAck: true }));
  a.fill(1).pump();
  client.unsentBytes = amqpLimits.unsentGrantedBytes + 1;
  a.fill(1).pump();
  assert.deepEqual([await received(), a.calls], ["1:a1", []]);
  client.unsentBytes = 0;
  consuming.drained();
  assert.deepEqual(a.calls, ["ack a1"]);
  assert.equal(await received(), "2:a1");
});

test("a congestion lets a consumer use its credit, and withholds new credit", async () => {
  const { a, run, received, client, consuming } = openChannel();
  await run(consume("a"));
  client.unsentBytes = amqpLimits.unsentDeliveryBytes + 1;
  a.fill(amqpLimits.deliveriesPerTurn + 1).pump();
  await received();
  assert.equal(a.ready.length, 1);
  client.unsentBytes = 0;
  consuming.drained();
  assert.equal(a.ready.length, 0);
});

test("a consumer without a limit gets a bounded number of messages in a turn, and a surplus returns undelivered", async () => {
  const { a, b, run, received } = openChannel();
  await run(consume("a"), qos(1), consume("b"));
  a.fill(amqpLimits.deliveriesPerTurn + 1).pump();
  assert.equal(a.ready.length, 1);
  await received();
  assert.equal(a.ready.length, 0);
  b.consumer?.deliver(b.fill(2).ready.splice(0));
  assert.deepEqual([await received(), b.calls], ["1002:b1", ["release b2"]]);
});

test("a global limit counts earlier deliveries, can change, and holds up consumers without acknowledgements while it is exhausted", async () => {
  const { a, b, run } = openChannel();
  await run(consume("a"));
  a.fill(1).pump();
  assert.equal(await run(qos(2, true)), "1:a1 qos-ok");
  a.fill(3).pump();
  b.fill(1);
  assert.equal(await run(consume("b", { noAck: true }), qos(1, true), ack(1)), "2:a1 qos-ok");
  assert.deepEqual((await run(qos(0, true))).replaceAll(/\d:/g, "").split(" ").sort(), ["a2", "a3", "b1", "qos-ok"]);
});

test("a distant queue gets its turns of a global limit, and an empty one delays the others only once in a while", async () => {
  const { a, b, run, received, clock } = openChannel();
  a.fill(9);
  b.isDistant = true;
  await run(qos(1, true), consume("b"), consume("a"));
  assert.equal(await run(ack(1)), "");
  b.fill(1).pump();
  assert.equal(await run(ack(2)), "2:b1 3:a2");
  assert.equal(await run(ack(3)), "");
  clock.advance(amqpLimits.prefetchTurnMs);
  assert.equal(await received(), "4:a3");
  assert.equal(await run(ack(4)), "5:a4");
  clock.advance(amqpLimits.prefetchQuietMs);
  assert.deepEqual([await run(ack(5)), await run(ack(6))], ["6:a5", ""]);
});

test("Celery raises the limit of a running consumer without global", async () => {
  for (const [clientProduct, expected] of Object.entries({ "py-amqp": "qos-ok 2:a2", pika: "qos-ok" })) {
    const { a, run } = openChannel({ clientProduct });
    a.fill(3);
    await run(qos(1), consume("a"));
    assert.equal(await run(qos(2)), expected);
  }
});

test("kombu's limit counts for each consumer, and is for later ones only if the broker reports RabbitMQ", async () => {
  for (const [product, expected] of Object.entries({ Quire: "qos-ok 3:a2", RabbitMQ: "qos-ok" })) {
    const { a, b, run } = openChannel({ clientProduct: "py-amqp", product });
    a.fill(3);
    b.fill(1);
    assert.match(await run(qos(1), consume("a"), consume("b")), /2:b1/);
    assert.equal(await run(qos(2)), expected);
  }
});

test("results in a transaction free nothing before the commit; a rollback requeues nothing, and recover leaves them out", async () => {
  const { a, run, received, consuming } = openChannel();
  a.fill(4);
  await run(qos(3), consume("a"));
  consuming.beginTransaction();
  assert.equal(await run(ack(3), nack(1, true)), "");
  consuming.takeSettlements().rollback();
  await run(ack(1, true), nack(3, false));
  assert.equal(await run({ kind: "basic.recover", requeue: true }), "recover-ok 4:a4");
  const taken = consuming.takeSettlements();
  assert.deepEqual(
    [a.calls, taken.settlements.map(({ disposition }) => disposition)],
    [["requeue a2"], ["ack", "reject"]],
  );
  await taken.commit();
  await received();
  assert.deepEqual(a.calls.slice(1), ["ack a1", "reject a3"]);
});

test("a closing channel passes on its last results, closes every source, and leaves no timer", async () => {
  const { a, b, run, consuming, clock } = openChannel();
  a.fill(2);
  b.fill(2);
  await run(consume("a"), cancel("a"), get("b"));
  await consuming.handle(get("b", true));
  await consuming.handle(ack(1));
  await consuming.close();
  assert.deepEqual([a.calls, b.calls, clock.timers], [["cancel", "ack a1", "close"], ["ack b2", "close"], 0]);
});

test("only an explicit consumer timeout closes the channel; otherwise a long-held delivery is logged once", async () => {
  const { a, b, run, clock, client, warnings } = openChannel();
  a.fill(1);
  b.fill(2);
  await run(consume("a"));
  clock.advance(2 * amqpLimits.longHeldMs);
  assert.deepEqual([client.failure, warnings.length], ["", 1]);
  await run(qos(1), consume("b", { arguments: [["x-consumer-timeout", longField(5_000)]] }));
  clock.advance(3_000);
  await run(ack(2));
  clock.advance(4_999);
  assert.equal(client.failure, "");
  clock.advance(1);
  assert.match(
    client.failure,
    /^PRECONDITION_FAILED - delivery acknowledgement on channel 1 timed out. Timeout value used: 5000 ms/,
  );
});

test("a policy's timeout applies to a message that was taken before", async () => {
  const { a, run, clock, client } = openChannel();
  a.fill(1);
  await run(get("a"));
  a.rules = { consumerTimeoutMs: 10_000 };
  clock.advance(60_000);
  assert.match(client.failure, /timed out/);
});

test("lost deliveries close the channel, but properties that exceed the client's frames do not", async () => {
  const lost = openChannel();
  await lost.run(consume("a"));
  lost.a.consumer?.lost(new QuireError("PRECONDITION_FAILED", "lost"));
  assert.equal(lost.client.failure, "PRECONDITION_FAILED - lost");
  const { a, run, client, consuming } = openChannel();
  a.fill(1).ready.push({
    message: messageOf("wide", { headers: [["h", textField("x".repeat(4_096))]] }),
    redelivered: false,
  });
  assert.equal(await run(consume("a", { noAck: true })), "1:a1 2:wide");
  await consuming.close();
  assert.equal(client.failure, "");
});

test("direct replies arrive until their consumer is cancelled, and are dropped only for a client that is far behind", async () => {
  const { run, received, client, consuming } = openChannel();
  await run(consume(REPLY_TO, { noAck: true }));
  assert.equal(consuming.replyAddress, "address");
  client.unsentBytes = amqpLimits.unreadReplyBytes;
  client.reply?.(messageOf("kept"));
  client.unsentBytes += 1;
  client.reply?.(messageOf("dropped"));
  client.unsentBytes = 0;
  client.reply?.(messageOf("later"));
  assert.equal(await received(), "1:kept 2:later");
  await run(cancel(REPLY_TO));
  assert.deepEqual([consuming.replyAddress, client.reply], [undefined, undefined]);
});

test("a consumer keeps neither a large table nor the buffer in which its arguments arrived", async () => {
  const { a, run } = openChannel();
  const read = Buffer.alloc(1_000, "first");
  const offset = ["x-stream-offset", { type: "S", value: read.subarray(0, 5) }] as const;
  await run(consume("a", { arguments: [["other", { type: "S", value: read }], offset] }));
  read.fill(0);
  assert.deepEqual(a.consumer?.arguments, [["x-stream-offset", textField("first")]]);
});

test("the consumers of all channels of a connection are limited, and a cancelled one makes room", async () => {
  const { connection, client, run } = openChannel();
  connection.consumers = amqpLimits.consumersPerConnection - 1;
  await run(consume("a"), cancel("a"), consume("b"));
  assert.equal(client.failure, "");
  await run(consume("c"));
  assert.match(client.failure, /^NOT_ALLOWED .* consumers per connection/);
});
