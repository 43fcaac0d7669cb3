import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { systemRandom } from "../../../src/base/system-ports.ts";
import { QuireError } from "../../../src/client/index.ts";
import { startFakeCluster } from "../../support/fake-broker.ts";
import { connected, connectTo, gate } from "../harness.ts";

/**
 * Connects a client to a topic that broker 1 leads. `pausesMs` has the upper limit of each pause after a failure, as
 * its draw of the jitter shows it.
 */
async function setUp(context: TestContext) {
  const retryDelayMsMin = 10;
  const { cluster, stop } = await startFakeCluster(3);
  const pausesMs: number[] = [];
  const below = (bound: number): number => {
    if (bound > retryDelayMsMin / 2) pausesMs.push(2 * (bound - 1));
    return bound - 1;
  };
  const { quire } = await connectTo(
    context,
    { brokers: cluster.addresses, retryDelayMsMin, stallMs: 60_000 },
    { random: { ...systemRandom, below } },
  );
  context.after(stop);
  cluster.createTopic("t");
  cluster.elect("t", 0, 1);
  const topic = quire.topic<string>("t");
  await topic.send("first");
  pausesMs.length = 0;
  return { cluster, topic, pausesMs };
}

test("after refusals during an election, a producer tries the new leader at once, and again after the shortest pause", async (context) => {
  const { cluster, topic, pausesMs } = await setUp(context);
  const reasons = ["LEADER_UNKNOWN", "LEADER_UNKNOWN", "LEADER_UNKNOWN", "NOT_LEADER", "NOT_READY"] as const;
  let attempts = 0;
  cluster.onBatch = () => {
    const reason = reasons[attempts++];
    if (reason === "NOT_LEADER") cluster.elect("t", 0, 2, true);
    return reason && new QuireError(reason, "refused");
  };
  await topic.send("second");
  assert.deepEqual(pausesMs, [10, 20, 40, 10]);
});

test("a late answer about a deleted topic does not name the leader of a new topic with its name", async (context) => {
  const { cluster, quire } = await connected(context, { deliveryTimeoutMs: 3_000 });
  cluster.createTopic("t");
  cluster.elect("t", 0, 2);
  const topic = quire.topic<string>("t");
  await topic.send("first");
  const formerLeader = cluster.hint("t", 0);
  const [arrived, replaced] = [gate(), gate()];
  cluster.onBatch = async () => {
    cluster.onBatch = () => undefined;
    arrived.open();
    await replaced.opened;
    context.mock.method(cluster, "hint", () => formerLeader, { times: 1 });
    return new QuireError("NOT_READY", "this broker was paused");
  };
  const sent = topic.send("second");
  await arrived.opened;
  cluster.createTopic("t");
  await topic.describe();
  replaced.open();
  await sent;
  assert.deepEqual(cluster.values("t"), ["second"]);
});
