/** Moves and gets of an operator, in an in-memory cluster. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { QuireError } from "../../../../../src/base/errors.ts";
import { tableOfJson } from "../../../../../src/protocols/amqp/model/table-json.ts";
import { moveMessages } from "../../../../../src/protocols/amqp/service/messages/move-messages.ts";
import { brokerConfigs, hostOf } from "../../../../../src/testing/broker-configs.ts";
import { MemoryCluster } from "../../../../../src/testing/memory-cluster.ts";
import { FakeClock } from "../../../../support/fake-clock.ts";
import { RawClient } from "../../support/raw-client.ts";

const IN = { name: "in" };
const numbers = (count: number): string[] => Array.from({ length: count }, (_, at) => String(at));

async function start(t: TestContext, brokers = 1) {
  const configs = brokerConfigs(brokers, {}, ["amqp"]);
  const cluster = new MemoryCluster({ seed: 1, dateMs: Date.UTC(2030, 0), configs });
  t.after(() => cluster.stop());
  await cluster.start();
  const quire = await cluster.connect();
  const amqp = quire.amqp();
  const { clock, connectSocket } = cluster.startClient();
  const raw = new RawClient(connectSocket(`${hostOf(1)}:5672`));
  await raw.open();
  await raw.call(1, "channel.open");
  await amqp.declare("queue", IN);
  const fill = async (routingKey: string, bodies: readonly string[]): Promise<void> => {
    for (const body of bodies) raw.publish(1, body, { exchange: "", routingKey });
    await cluster.clock.advance(500);
  };
  const peek = async (name: string) =>
    (await amqp.get({ name }, { count: 1_000 })).map(({ body }) => String(Buffer.from(body)));
  /** Moves messages to the queue `out`, and returns the simulated time. */
  const timeMove = async (count: number): Promise<number> => {
    const startMs = clock.monotonicMs();
    assert.equal((await amqp.move(IN, { to: "out", count })).moved, count);
    return clock.monotonicMs() - startMs;
  };
  return { cluster, clock, quire, amqp, raw, fill, peek, timeMove };
}

test("one request moves hundreds of messages in order, and a get leaves those beyond its size unchanged", async (t) => {
  const { amqp, fill, peek, timeMove } = await start(t, 3);
  await amqp.declare("queue", { name: "out" });
  await fill("in", numbers(900));
  const [oneMs, manyMs] = [await timeMove(1), await timeMove(896)];
  assert.ok(manyMs < 10 * oneMs, `${manyMs} ms against ${oneMs} ms suggest a commit for each message`);
  assert.deepEqual(await peek("out"), numbers(897));
  await fill("in", Array(12).fill("x".repeat(100_000)));
  const got = await amqp.get(IN, { count: 99, mode: "ack" });
  assert.deepEqual(
    got.map(({ remaining, redelivered }) => [remaining, redelivered]),
    numbers(13).map((_, at) => [14 - at, false]),
  );
  assert.deepEqual(
    (await amqp.get(IN, { count: 99 })).map(({ redelivered }) => redelivered),
    [false, false],
  );
});

test("a move stops at max-length-bytes, and neither drops, dead-letters nor reorders messages", async (t) => {
  const { cluster, amqp, raw, fill, peek } = await start(t);
  await amqp.declare("queue", { name: "dead" });
  const limit = { "x-max-length-bytes": 6, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead" };
  for (const durable of [true, false]) {
    for (const overflow of ["drop-head", "reject-publish", "reject-publish-dlx"]) {
      const to = `${overflow} ${durable}`;
      const table = tableOfJson({ ...limit, "x-overflow": overflow });
      await raw.call(1, "queue.declare", { queue: to, durable, autoDelete: !durable, arguments: table });
      await fill(to, ["old"]);
      await fill("in", ["ab", "cd", "e"]);
      const { moved, refusal } = await amqp.move(IN, { to });
      await cluster.clock.advance(500);
      assert.deepEqual(
        [moved, await peek(to), await peek("in"), await peek("dead")],
        [1, ["old", "ab"], ["cd", "e"], []],
        to,
      );
      assert.match(refusal ?? "", /max-length-bytes of 6/);
      await amqp.purge(IN);
    }
  }
});

test("a move between two queues of one topic is refused, and a refused message stays", async (t) => {
  const { quire, amqp, fill, peek } = await start(t);
  await quire.topic("shared").create({ partitions: 1, settings: { batchBytesMax: 65_536 } });
  for (const name of ["a", "b"]) {
    await quire.topic("shared").queue(name).create();
    await amqp.declare("queue", { name, attach: { topic: "shared", group: name } });
  }
  await fill("a", ["1"]);
  await assert.rejects(amqp.move({ name: "a" }, { to: "b" }), /read the same topic/);
  await fill("in", ["2", "x".repeat(100_000)]);
  const { moved, refusal } = await amqp.move(IN, { to: "b" });
  assert.deepEqual([moved, typeof refusal, await peek("b"), (await peek("in")).length], [1, "string", ["1", "2"], 1]);
});

test("a stream refuses gets, moves and purges without asking for an upgrade", async (t) => {
  const { amqp } = await start(t);
  const at = { name: "log" };
  await amqp.declare("queue", { ...at, arguments: { "x-queue-type": "stream" } });
  for (const run of [() => amqp.get(at), () => amqp.move(at, { to: "in" }), () => amqp.purge(at)])
    await assert.rejects(run, /not supported by stream/);
});

test("no message is lost when a broker is killed during a move", async (t) => {
  const { cluster, clock, amqp, fill, peek, timeMove } = await start(t, 3);
  await amqp.declare("queue", { name: "out" });
  await fill("in", numbers(70));
  await timeMove(1);
  const moveMs = await timeMove(5);
  for (const broker of [1, 2, 3]) {
    let wasKilled = false;
    clock.after((moveMs * broker) / 5, () => {
      wasKilled = true;
      cluster.kill(broker);
    });
    await amqp.move(IN, { to: "out", count: 20 }).catch((error) => assert.ok(error instanceof QuireError));
    assert.ok(wasKilled, "the move was under way");
    cluster.restart(broker);
    await cluster.clock.advance(15_000);
  }
  assert.deepEqual(new Set([...(await peek("in")), ...(await peek("out"))]), new Set(numbers(70)));
});

test("a move reports its copies if the source does not confirm their removal", async () => {
  const message = { exchange: "", routingKey: "", properties: {}, body: Buffer.alloc(1) };
  const queue = { spec: { vhost: "/", name: "in" }, rules: {} };
  const target = { ...queue, publish: async () => new Map() };
  const getter = ({ lost }: { lost(error: QuireError): void }) => ({
    get: async () => ({ delivery: { message }, remaining: 0 }),
    settle: async () => lost(new QuireError("LEASE_LOST", "taken back")),
    close: async () => {},
  });
  const routing = { clock: new FakeClock(), amqp: { topology: { queue: () => target } } };
  const move = { routing, call: { turn: () => {} }, source: { ...queue, getter }, target };
  const { moved, refusal } = await moveMessages(move as never, 1);
  assert.equal(moved, 1);
  assert.match(refusal ?? "", /may be in both queues/);
});
