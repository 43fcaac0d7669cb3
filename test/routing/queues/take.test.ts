import assert from "node:assert/strict";
import { test } from "node:test";
import { Calls } from "../../../src/client/connection/calls.js";
import { startTestCluster } from "../../../src/testing/start-test-cluster.js";
import { queueService } from "../../../src/wire/services.js";

test("a Take without a wait lets the partition borrow a share of the limits", async (t) => {
  const cluster = await startTestCluster({ seed: 1 });
  t.after(() => cluster.stop());
  const call = t.mock.method(Calls.prototype, "call");
  const topic = (await cluster.connect()).topic<number>("jobs");
  await topic.create({ partitions: 1 });
  // The client has no method for Take.
  const calls = call.mock.calls.at(-1)?.this as Calls;
  await topic.queue("group").create({ limits: { concurrency: 10 } });
  await cluster.clock.advance("1 second");

  for (let count = 0; count < 5; count++) {
    await topic.send(count);
    const { jobs } = await calls.call(queueService.Take, { topic: "jobs", group: "group" }, {});
    assert.equal(jobs.length, 1);
  }
});
