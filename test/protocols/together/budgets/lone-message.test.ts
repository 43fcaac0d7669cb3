/**
 * The steps of all three brokers for one message, from its send to its acknowledgement by the consumer. A feature that
 * adds a step must change a number here, and the reason belongs in scripts/bench/costs.md.
 */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { SegmentedLog } from "../../../../src/core/storage/segments/segmented-log.ts";
import { brokerConfigs } from "../../../../src/testing/broker-configs.ts";
import { Inode } from "../../../../src/testing/disk/inode.ts";
import { MemoryCluster } from "../../../../src/testing/memory-cluster.ts";
import { Endpoint } from "../../../../src/testing/network/endpoint.ts";
import { LONE_CLIENTS } from "./lone-clients.ts";

/** The pause after each message. The first is that of a queue in the benchmark of the ordinary day. */
const PAUSES_MS = [20, 500] as const;
const WARM_UP_MESSAGES = 30;
const MESSAGES = 30;

type Counts = readonly [entries: number, syncs: number, peerMessages: number];

/** For each pause. After the long one, a partition falls asleep, and the brokers' own reports count too. */
const BUDGETS: Readonly<Record<string, readonly [Counts, Counts]>> = {
  "gRPC records": [
    [3, 3, 4.2],
    [3, 3.3, 9.4],
  ],
  "gRPC jobs": [
    [3.6, 3, 4.2],
    [6, 6.2, 13.4],
  ],
  Kafka: [
    [3, 3, 4.2],
    [3, 3.2, 9.4],
  ],
  "AMQP at the leader": [
    [3.6, 3, 4.9],
    [6, 6.2, 23.4],
  ],
  "AMQP at followers": [
    [3.6, 3, 9.4],
    [6, 6.2, 32.5],
  ],
  "MQTT at followers": [
    [6, 6, 11.3],
    [9, 9.4, 25.4],
  ],
  "RocketMQ over gRPC": [
    [9, 9, 12.2],
    [9, 9.2, 21.4],
  ],
  "RocketMQ over Remoting": [
    [3, 3, 4.2],
    [3, 3.2, 9.4],
  ],
};
/** Periodic work moves a count a little. A further step of each message adds at least 1, and a saved one lowers it. */
const TOLERANCE = 0.5;

const isBroker = (endpoint: Endpoint | undefined): boolean => endpoint?.process.name.startsWith("broker-") === true;

/** Returns a function that returns the counts for one message since its last call. */
function startCounting({ mock }: TestContext): () => number[] {
  const appends = mock.method(SegmentedLog.prototype, "append").mock;
  const syncs = mock.method(Inode.prototype, "beginSync").mock;
  const frames = mock.method(Endpoint.prototype, "send").mock;
  return () => {
    // The heartbeats of the links are empty, and do not depend on the load.
    const peerMessages = frames.calls.filter(({ this: from, arguments: [frame] }) => {
      const isBetweenBrokers = isBroker(from as Endpoint) && isBroker((from as Endpoint).other);
      return isBetweenBrokers && frame.kind === "message" && frame.bytes.length > 0;
    });
    const entries = appends.calls.flatMap(({ arguments: [appended] }) => appended);
    const counts = [entries.length, syncs.callCount(), peerMessages.length];
    for (const calls of [appends, syncs, frames]) calls.resetCalls();
    return counts.map((count) => Math.round((10 * count) / MESSAGES) / 10);
  };
}

for (const [name, start] of Object.entries(LONE_CLIENTS)) {
  test(`a lone message keeps its budget of entries, syncs and peer messages: ${name}`, async (context) => {
    const configs = brokerConfigs(3, {}, ["kafka", "amqp", "mqtt", "rocketmq", "remoting"]);
    await using cluster = new MemoryCluster({ seed: 1, dateMs: Date.UTC(2030, 0), configs });
    await cluster.start();
    const { send, receive } = await start(cluster, await cluster.connect());
    const { clock } = cluster.startClient();
    const takeCounts = startCounting(context);
    async function exchange(messages: number, pauseMs: number): Promise<number[]> {
      for (let left = messages; left > 0; left--) {
        const received = receive();
        await new Promise<void>((resolve) => clock.after(pauseMs, resolve));
        await Promise.all([send(), received]);
      }
      return takeCounts();
    }
    for (const [at, pauseMs] of PAUSES_MS.entries()) {
      await exchange(WARM_UP_MESSAGES, pauseMs);
      const counts = await exchange(MESSAGES, pauseMs);
      const budget = BUDGETS[name]?.[at] ?? assert.fail(`${name} has no budget`);
      const isKept = budget.every((expected, kind) => Math.abs(Number(counts[kind]) - expected) <= TOLERANCE);
      assert.ok(isKept, `with pauses of ${pauseMs} ms, the counts are ${counts.join(", ")}, not ${budget.join(", ")}`);
    }
  });
}
