import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterWithTopic, Inbox } from "../../testing/support.ts";

test("a transactional consumer gives up the commit of a partition that its topic no longer has after being created again", async (context) => {
  const { cluster, quire, topic: output } = await clusterWithTopic(context, { brokers: 1 });
  const input = quire.topic<number>("input");
  await input.create({ partitions: 2 });
  await input.send(1, { partition: 1 });
  const calls = new Inbox<number>();
  const secondCall = calls.first(2);
  const firstCall = new Inbox<number>();
  const consumer = await input.consume(
    "copy",
    async ({ value }, { tx }) => {
      tx.send(output, value);
      firstCall.add(value);
      calls.add(value);
      await secondCall;
    },
    { transactional: true, drainTimeoutMs: 60_000 },
  );
  await firstCall.first(1);
  await input.delete();
  await input.create({ partitions: 1 });
  await input.send(2);
  await secondCall;

  void consumer.close();
  const ended = consumer.done.then(() => "closed");
  assert.equal(await Promise.race([ended, cluster.clock.advance("5 seconds")]), "closed");
  const values: number[] = [];
  for await (const { value } of output.read({ to: "latest" })) values.push(value);
  assert.deepEqual(values, [2]);
});
