/** What users of a compacted topic see: gaps in the offsets, also at the end of a partition. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { type Quire, type ReadOptions, type Topic, text } from "quiremq";
import { InProcessCluster } from "../support/in-process-cluster.ts";
import { ReusedQuire } from "../support/reused-quire.ts";
import { until } from "./test-cluster.ts";

let cluster: InProcessCluster;
let quire: Quire;
let topic: Topic<string>;

const commands = new ReusedQuire();
const run = (...args: string[]) => commands.run([...args, "--brokers", cluster.addresses.join(",")]);

async function offsets(options: ReadOptions = {}, source = topic): Promise<number[]> {
  const read: number[] = [];
  for await (const { offset } of source.read({ to: "latest", ...options })) read.push(offset);
  return read;
}

/** Of the offsets 0 to 7, only 1 and 4 remain. */
before(async () => {
  cluster = await InProcessCluster.start({ brokers: 1, flags: ["--retention-check-ms", "100ms"] });
  quire = await cluster.connect();
  topic = quire.topic("prices", { serializer: text });
  assert.equal((await run("topic", "create", "prices", "--cleanup", "compact", "--tombstone-retention", "1s")).code, 0);
  await topic.sendAll(["a1", "b1", "a2", "c1", "a3", "d1"], { key: (value) => value.slice(0, 1) });
  await topic.sendTombstone("c");
  await quire.transaction((tx) => tx.sendTombstone(topic, "d"));
  await until("compaction has removed the tombstones", async () => (await offsets()).length === 2);
});
after(() => Promise.all([commands.close(), cluster[Symbol.asyncDispose]()]));

test("a reader can begin and end in any gap", async () => {
  for (let from = 0; from <= 8; from++) {
    for (let to = from; to <= 8; to++) {
      const expected = [1, 4].filter((offset) => offset >= from && offset < to);
      assert.deepEqual(
        await offsets({ from: { offset: from }, to: { offset: to } }),
        expected,
        `from ${from} to ${to}`,
      );
    }
  }
  assert.deepEqual(await offsets({ from: new Date(0), isolation: "uncommitted" }), [1, 4]);
});

test("a table catches up, although the last records are removed", async () => {
  const table = await topic.table();
  assert.deepEqual(Object.fromEntries(table), { a: "a3", b: "b1" });
  await table.close();
});

for (const commit of ["after", "before", "manual"] as const) {
  test(`the lag of a group that commits ${commit} counts only the remaining records, and becomes 0`, async () => {
    const lag = async (): Promise<number | undefined> => (await quire.groups().describe(commit)).partitions[0]?.lag;
    await quire.groups().reset(commit, { topics: ["prices"], to: "earliest" });
    assert.equal(await lag(), 2);
    const handled: number[] = [];
    const consumer = await topic.consume(
      commit,
      async ({ offset }, context) => {
        handled.push(offset);
        if (commit === "manual") await context.commit();
      },
      { commit },
    );
    await until("the lag is 0", async () => handled.length === 2 && (await lag()) === 0);
    await consumer.close();
    assert.deepEqual(handled, [1, 4]);
  });
}

test("the command line shows the settings, and reads to the end", async () => {
  const [described, consumed] = await Promise.all([
    run("topic", "describe", "prices"),
    run("consume", "prices", "--to-end"),
  ]);
  assert.match(
    described.stdout,
    /^retention +does not apply\ncompaction +latest record of each key, tombstones for 1 s$/m,
  );
  assert.deepEqual([consumed.code, consumed.stdout], [0, "b1\na3\n"]);
});
