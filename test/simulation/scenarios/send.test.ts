import assert from "node:assert/strict";
import { test } from "node:test";
import { partitionOfKey } from "../../../src/base/algorithms/murmur2.ts";
import { STEP_FAULTS } from "./every-step.ts";
import { numbers, Scenario } from "./scenario.ts";
import { follower, openSend, readValues, reasonOf, recordOf, sendAtEveryStep } from "./send-client.ts";

for (const fault of STEP_FAULTS.filter(({ action }) => action === "kill")) {
  test(`Send loses, doubles and reorders nothing after "${fault.action}" of the ${fault.victim} at some steps`, () =>
    sendAtEveryStep({ ...fault, stride: 60 }));
}

test("Send partitions by key, reports duplicate jobs to their own stream, and answers a bad request in its place", () =>
  Scenario.run(
    async (scenario, client) => {
      const broker = await follower(scenario);
      const one = openSend(scenario, broker);
      await scenario.sleep(1);
      const other = openSend(scenario, broker);
      const keys = ["a", "b", "c", "d", "e"].map((key) => Buffer.from(key));
      one.send({ partition: 0, records: [{ ...recordOf(0), job: { jobId: "x" } }] });
      await scenario.sleep(1);
      other.send({ partition: 0, records: [recordOf(1), { ...recordOf(2), job: { jobId: "x", priority: 9 } }] });
      other.send({ topic: "missing", records: [recordOf(3)] });
      other.send({ records: [] });
      other.send({ records: keys.map((key) => ({ key, ...recordOf(4) })) });
      assert.deepEqual([await one.close(), await other.close()], [undefined, undefined]);

      assert.deepEqual(other.responses.map(reasonOf), [undefined, "TOPIC_NOT_FOUND", "INVALID_FIELD", undefined]);
      const duplicates = [one, other].map(({ responses }) =>
        responses[0]?.records.map(({ duplicateOf }) => duplicateOf),
      );
      assert.deepEqual(duplicates, [[undefined], [undefined, 0]]);
      assert.deepEqual(
        other.responses[3]?.records.map(({ partition }) => partition),
        keys.map((key) => partitionOfKey(key, 3)),
      );
      assert.equal((await readValues(client, 3)).flat().length, 8);
    },
    { partitions: 3 },
  ));

test("with stop_on_error, Send stores nothing after a failed request, and a new stream continues", () =>
  Scenario.run(async (scenario, client) => {
    const broker = await follower(scenario);
    const stream = openSend(scenario, broker);
    for (const record of [recordOf(0), { ...recordOf(1), timestampMs: -1 }, recordOf(2)])
      stream.send({ records: [record], stopOnError: true });
    await stream.close();
    assert.deepEqual(stream.responses.map(reasonOf), [undefined, "INVALID_FIELD", "EARLIER_BATCH_REFUSED"]);

    const next = openSend(scenario, broker);
    next.send({ records: [recordOf(1), recordOf(2)], stopOnError: true });
    await next.close();
    assert.deepEqual(await readValues(client, 1), [[0, 1, 2]]);
  }));

test("a broker that stops answers the requests that it has read, and writes no others", () =>
  Scenario.run(async (scenario, client) => {
    const broker = await follower(scenario);
    const stream = openSend(scenario, broker);
    let sent = 0;
    for (; broker.isRunning; await scenario.sleep(0.5)) {
      stream.send({ records: [recordOf(sent++)] });
      if (sent === 40) broker.stop();
    }
    assert.equal((await stream.ended)?.reason, "SHUTTING_DOWN");
    assert.deepEqual(new Set(stream.responses.map(reasonOf)), new Set([undefined]));
    assert.deepEqual(await readValues(client, 1), [numbers(stream.responses.length)]);
  }));
