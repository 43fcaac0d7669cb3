import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/client/index.ts";
import { connected } from "../harness.ts";

test("sendAll spreads records without keys over partitions that have become idle", async (context) => {
  const { cluster, quire } = await connected(context, { batchBytes: 1024 });
  cluster.createTopic("t", 2);
  const topic = quire.topic<string>("t");
  for (const partition of [0, 1]) await topic.send("first", { partition });
  const { partitions } = await topic.sendAll(Array<string>(900).fill("x".repeat(100)));
  const counts = [0, 1].map((partition) => partitions.get(partition)?.records ?? 0);
  assert.ok(Math.min(...counts) >= 400, `the partitions got ${counts.join(" and ")} records`);
});

test("an error of onProgress ends its sendAll, and no other send of the batch", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t");
  const topic = quire.topic<number>("t");
  await topic.send(0);
  const mistake = new Error("the progress bar is closed");
  const onProgress = (): void => {
    throw mistake;
  };
  const [, other] = await Promise.all([assert.rejects(topic.sendAll([1], { onProgress }), mistake), topic.send(2)]);
  assert.equal(other.offset, 2);
  function* endless(): Generator<number> {
    for (;;) yield 3;
  }
  await assert.rejects(topic.sendAll(endless(), { onProgress }), mistake);
});

for (const kind of ["synchronous", "asynchronous"]) {
  test(`sendAll lets the event loop run while a slow ${kind} iterable computes values`, async (context) => {
    const { cluster, quire, clock } = await connected(context);
    let computedMs = 0;
    clock.wallMs = () => Date.now() + computedMs;
    cluster.createTopic("t");
    const topic = quire.topic<number>("t");
    await topic.send(0);
    let hasLoopRun = false;
    function* slow(): Generator<number> {
      yield* Array<number>(1_000).fill(1);
      setImmediate(() => {
        hasLoopRun = true;
      });
      for (let count = 0; count < 100 && !hasLoopRun; count++) {
        computedMs += 5;
        clock.stall(5);
        yield 2;
      }
      assert.ok(hasLoopRun, "no batch could be sent for half a second");
    }
    async function* slowAsync(): AsyncGenerator<number> {
      yield* slow();
    }
    await topic.sendAll(kind === "synchronous" ? slow() : slowAsync());
  });
}

test("at the first use of a topic, send and sendAll keep the order of their calls", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t");
  const topic = quire.topic<string>("t");
  const { signal } = new AbortController();
  await Promise.all([
    topic.sendAll(["a", "b"]),
    topic.send("c"),
    topic.sendAll(new Set("de"), { signal }),
    topic.sendAll(["f"]),
    topic.send("g"),
  ]);
  assert.deepEqual(cluster.values("t"), [..."abcdefg"]);
});

test("sendAll needs no topic for no values, and ends its iterator if it is aborted or refused during the lookup", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.metadataRefusal = new QuireError("PERMISSION_DENIED", "not this topic");
  const topic = quire.topic<number>("t");
  let ended = 0;
  function* values(): Generator<number> {
    try {
      yield* [1, 2];
    } finally {
      ended += 1;
    }
  }
  assert.equal((await topic.sendAll([])).records, 0);
  await assert.rejects(topic.sendAll(values()), { reason: "PERMISSION_DENIED" });
  assert.equal(ended, 1);

  cluster.metadataRefusal = undefined;
  cluster.createTopic("u");
  const abort = new AbortController();
  const aborted = quire.topic<number>("u").sendAll(values(), { signal: abort.signal });
  abort.abort(new Error("enough"));
  await assert.rejects(aborted, /enough/);
  assert.equal(ended, 2);
  assert.equal((await quire.topic("u").send(3)).offset, 0);
});

test("sendAll keeps its place although later sends fill the memory of the topic's lookup", async (context) => {
  const { cluster, quire } = await connected(context, { bufferBytesMax: 2 ** 20 }, 1);
  cluster.createTopic("t");
  const topic = quire.topic<string>("t");
  await Promise.all([topic.sendAll(["a", "b"]), ...[..."cde"].map((letter) => topic.send(letter.repeat(400_000)))]);
  assert.deepEqual(
    cluster.values("t").map((value) => value?.[0]),
    [..."abcde"],
  );
});
