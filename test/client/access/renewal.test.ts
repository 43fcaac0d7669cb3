/** Moments of renewals and refusals that a real broker cannot be made to meet. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../../src/base/ports.ts";
import { Credentials } from "../../../src/client/access/credentials.ts";
import { QuireError, text } from "../../../src/client/index.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { connected, gate, until } from "../harness.ts";

const jwtUntil = (expiresMs: number): string =>
  `e30.${Buffer.from(JSON.stringify({ exp: expiresMs / 1_000 })).toString("base64url")}.c2ln`;
const denied = new QuireError("PERMISSION_DENIED", "the rule is gone");

test("a JWT is replaced after half of its time, and stays in use while its function fails", async () => {
  const clock = new FakeClock();
  let isDown = false;
  const header = async (): Promise<string> => (isDown ? assert.fail("down") : jwtUntil(clock.wallMs() + 60_000));
  const credentials = new Credentials({ isRenewable: true, header }, clock, silentLogger);
  await credentials.renew();
  const first = credentials.current;
  const after = async (ms: number): Promise<unknown> => {
    await clock.advance(ms);
    await new Promise(setImmediate);
    return credentials.current;
  };
  assert.equal(await after(29_999), first);
  isDown = true;
  assert.equal(await after(1), first);
  isDown = false;
  assert.notEqual(await after(15_000), first);
});

test("after a new JWT, the producer waits for the answers on its stream before it opens the next one", async (context) => {
  let asked = 0;
  let streams = 0;
  // Until the first batch is in flight, the function returns JWTs that are soon replaced.
  const jwt = (): string => jwtUntil(Date.now() + (streams > 0 && ++asked > 0 ? 3_600_000 : 1_000));
  const { cluster, quire } = await connected(
    context,
    { jwt, allowPlaintext: true, idempotence: false, retryUnknown: false },
    1,
  );
  cluster.createTopic("t", 2);
  const topic = quire.topic("t", { serializer: text });
  const answer = gate();
  cluster.onBatch = async () => {
    streams ||= cluster.produceStreams;
    await answer.opened;
    return undefined;
  };
  const first = topic.send("first", { partition: 0 });
  await until(() => asked > 0, "the new JWT");
  const second = topic.send("second", { partition: 1 });
  await topic.offsets("latest");
  answer.open();
  await Promise.all([first, second]);
  assert.deepEqual(
    [cluster.values("t", 0), cluster.values("t", 1), cluster.produceStreams],
    [["first"], ["second"], streams + 1],
  );
});

test("a refusal after a lost answer does not claim that the record is not written", async (context) => {
  const { cluster, quire } = await connected(context, { idempotence: false }, 1);
  cluster.createTopic("t");
  cluster.onBatch = () => (cluster.received.length === 1 ? "append-and-drop" : denied);
  await assert.rejects(
    quire.topic("t").send(1),
    (error: QuireError) => error.reason === "WRITE_OUTCOME_UNKNOWN" && error.message.includes(denied.message),
  );
});

test("a send and a reader that wait for a leader learn that their topic has become forbidden", async (context) => {
  const { cluster, quire } = await connected(context, { token: "t", allowPlaintext: true, stallMs: 100 }, 1);
  cluster.createTopic("t");
  const topic = quire.topic("t");
  await topic.send(1);
  const records = topic.read()[Symbol.asyncIterator]();
  await records.next();
  // A topic that no snapshot has contained yet stays in the client's cache, even if the next snapshot lacks it.
  await until(() => cluster.broker(1).watchedTopics?.includes("t") === true);
  cluster.elect("t", 0, 0);
  const waiting = [topic.send(2), records.next()].map((each) => assert.rejects(each, { reason: "PERMISSION_DENIED" }));
  cluster.metadataRefusal = denied;
  cluster.broker(1).hiddenTopic = "t";
  cluster.changed();
  await Promise.all(waiting);
});
