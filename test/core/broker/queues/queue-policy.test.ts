import assert from "node:assert/strict";
import { test } from "node:test";
import type { QuireError } from "../../../../src/base/errors.ts";
import { defaultQueueSettings } from "../../../../src/base/queues/queue-settings.ts";
import type { ServedQueue } from "../../../../src/base/queues/served-queue.ts";
import { plainHeader } from "../../../../src/base/records/record-batch.ts";
import { ordinaryPolicy, type QueuePolicies } from "../../../../src/core/broker/queues/queue-policy.ts";
import type { Taker } from "../../../../src/core/broker/queues/queues-port.ts";
import { Queues } from "../../../../src/core/cluster/metadata/queues.ts";
import { recordCodec } from "../../../../src/node/record-codec.ts";
import { settle } from "../../../support/fake-clock.ts";
import { AT, fixture } from "../fixture.ts";

const GROUP = 1;
const SERVED: ServedQueue = {
  vhost: "/",
  name: "q",
  ownsTopic: true,
  rules: { type: "classic", overflow: "drop-head", priorityMax: 0, singleActiveConsumer: false },
};

/** An ordinary group with a worker that has no room. */
async function given(queuePolicies: QueuePolicies) {
  let queues = new Queues();
  const { dataPlane, view } = fixture({ queues: () => queues, queuePolicies });
  const configure = async (served?: ServedQueue): Promise<void> => {
    const group = {
      id: GROUP,
      topic: AT.topic,
      name: "workers",
      latestPartitions: 0,
      settings: defaultQueueSettings(AT.topic, "workers"),
    };
    const version = queues.version + 1;
    queues = new Queues();
    queues.restore({
      queues: { nextId: GROUP + 1, version, groups: [{ ...group, ...(served && { amqp: served }) }], schedules: [] },
    });
    view.changed();
    for (let turn = 0; turn < 12; turn++) await settle();
  };
  await configure();
  const ends: string[] = [];
  const worker: Taker = {
    ...{ workerId: "worker", description: "", leaseMs: 30_000, room: 0 },
    ...{ reserve() {}, deliver() {}, revoke() {}, remind() {}, waiting() {} },
    end: ({ reason }) => ends.push(reason),
  };
  dataPlane.queues.queue(GROUP).attach(worker);
  const write = (): Promise<string> => {
    const body = recordCodec.encode({ key: undefined, value: Buffer.from("job"), headers: [], timestampDeltaMs: 0 });
    const batch = { ...plainHeader(body, { recordCount: 1, baseTimestampMs: 0, maxTimestampMs: 0 }), body };
    return new Promise((resolve) => {
      dataPlane.produce({ ...AT, acks: "quorum", timeoutMs: 10_000, batch }, (outcome) =>
        resolve((outcome as QuireError).reason ?? "written"),
      );
    });
  };
  return { queues: dataPlane.queues, configure, write, ends };
}

test("a group that begins to serve a queue follows the policy of served queues", async () => {
  let rounds = 0;
  const distribution = { renewed() {}, tellWaiting() {}, deliver: () => ++rounds > 0 };
  const retries = { ...ordinaryPolicy.retries };
  const { queues, configure, write, ends } = await given({
    served: { ...ordinaryPolicy, retries, distribute: () => distribution },
  });
  assert.equal(rounds, 0);

  await configure(SERVED);

  assert.ok(rounds > 0);
  assert.equal(queues.queue(GROUP).retries, retries);
  assert.deepEqual([await write(), ends], ["written", []]);
});

test("a build without that policy refuses the group's workers, requests and writes, and keeps its jobs", async () => {
  const { queues, configure, write, ends } = await given({});
  assert.equal(await write(), "written");

  await configure(SERVED);

  assert.deepEqual(ends, ["UNSUPPORTED"]);
  assert.throws(() => queues.dispatcher(GROUP, 0), { reason: "UNSUPPORTED" });
  assert.equal(await write(), "UNSUPPORTED");
  const { dispatchers, state } = queues.led(AT);
  assert.deepEqual([dispatchers.size, state.nextNeeded(0)], [0, 0]);
});
