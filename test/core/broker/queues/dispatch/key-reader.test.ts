import assert from "node:assert/strict";
import { test } from "node:test";
import { murmur2 } from "../../../../../src/base/algorithms/murmur2.ts";
import { EntryKind } from "../../../../../src/base/records/entry-kind.ts";
import { plainHeader } from "../../../../../src/base/records/record-batch.ts";
import { systemRandom } from "../../../../../src/base/system-ports.ts";
import { encodeJobIndex } from "../../../../../src/core/broker/formats/job-index.ts";
import type { QueueCluster } from "../../../../../src/core/broker/queues/queues-port.ts";
import { takeJobs } from "../../../../../src/core/broker/queues/take-jobs.ts";
import { recordCodec } from "../../../../../src/node/record-codec.ts";
import { collidingKeys } from "../../../../support/colliding-keys.ts";
import { settle } from "../../../../support/fake-clock.ts";
import { clusterWithTopic, Inbox, leaderOf } from "../../../../testing/support.ts";
import { fixture } from "../../fixture.ts";
import { PLAIN } from "../state/partition.ts";
import { withGroup } from "../with-group.ts";

const [A, B, C] = collidingKeys(3) as [string, string, string];
const HASH = murmur2(Buffer.from(A));
const recordOf = (key: string): Buffer =>
  recordCodec.encode({ key: Buffer.from(key), value: undefined, headers: [], timestampDeltaMs: 0 });

for (const [kind, options] of [
  ["plain", {}],
  ["delayed, compressed", { delayMs: 1_000 }],
] as const) {
  test(`a dead letter holds back its own key, but no ${kind} job of another key with its hash, also under a new leader`, async (t) => {
    assert.deepEqual([murmur2(Buffer.from(B)), murmur2(Buffer.from(C))], [HASH, HASH]);
    const { cluster, topic } = await clusterWithTopic(t);
    const sender = (await cluster.connect({ compression: "gzip" })).topic<number>(topic.name);
    const send = (value: number, key: string) =>
      sender.send(value, { ...options, key, headers: kind === "plain" ? {} : { padding: "x".repeat(2_000) } });
    const inbox = new Inbox<number>();
    await topic.work("group", (value, job) => (value === 0 ? job.deadLetter("no") : inbox.add(value)), {
      order: "key",
      afterDeadLetter: "hold",
    });
    for (const [value, key] of [A, A, B].entries()) await send(value, key);
    await cluster.clock.advance("5 seconds");
    assert.deepEqual(inbox.values, [2]);

    cluster.restart(await leaderOf(topic));
    for (const [value, key] of [A, C, B].entries()) await send(3 + value, key);
    await cluster.clock.advance("5 seconds");
    assert.deepEqual(inbox.values.toSorted(), [2, 4, 5]);

    await topic.queue("group").discardDead("all");
    assert.deepEqual((await inbox.first(5)).slice(3), [1, 3]);
  });
}

/** An ordered group with one batch for each body. The record index of each claims `HASH`. */
async function groupWith(bodies: readonly Buffer[]) {
  const queues = withGroup(1, { orderByKey: true });
  const cluster = { writeDeadLetters: async () => {} } as unknown as QueueCluster;
  const { dataPlane, view, replica, clock } = fixture({ queues: () => queues, queueCluster: () => cluster });
  const recordIndex = {
    bytes: encodeJobIndex({ occurrence: undefined, jobs: [{ ...PLAIN, priority: 1, key: HASH }] }),
    crc32: 0,
  };
  for (const body of bodies)
    replica.propose(
      {
        kind: EntryKind.records,
        batch: plainHeader(body, { recordCount: 1, baseTimestampMs: 0, maxTimestampMs: 0 }),
        body,
        recordIndex,
      },
      () => {},
    );
  replica.commitAll();
  view.changed();
  /** Asks several times, because a job whose record must be read is not available at once. */
  const take = async (): Promise<number[]> => {
    const taken: number[] = [];
    for (let second = 0; second < 5; second++) {
      clock.advance(1_000);
      await settle();
      for (const { offsets } of await takeJobs(
        dataPlane.queues.queue(1),
        { countMax: 9, leaseMs: 600_000 },
        systemRandom,
      ))
        taken.push(...offsets);
    }
    return taken;
  };
  await settle();
  return { view, take };
}

test("different keys with one hash run side by side", async () => {
  const { take } = await groupWith([A, B, A].map(recordOf));
  assert.deepEqual(await take(), [0, 1]);
});

test("an unreadable job that claims a hash holds back no other key", async () => {
  const { take } = await groupWith([recordOf(A), Buffer.from([255, 255, 255]), recordOf(B)]);
  assert.deepEqual(await take(), [0, 2]);
});
