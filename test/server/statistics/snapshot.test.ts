import assert from "node:assert/strict";
import { test } from "node:test";
import type { QueueGroupInfo } from "../../../src/core/cluster/queue-info.ts";
import type { BrokerReport } from "../../../src/core/links/broker-report.ts";
import { Placements } from "../../../src/server/statistics/placements.ts";
import { QueueStates } from "../../../src/server/statistics/queue-states.ts";
import { combine, type SnapshotParts } from "../../../src/server/statistics/snapshot.ts";
import { TopicStates } from "../../../src/server/statistics/topic-states.ts";
import { NO_TRAFFIC } from "../../../src/server/statistics/traffic.ts";
import { RandomStream } from "../../../src/testing/kernel/random-stream.ts";
import { FakeView } from "../../support/fake-view.ts";
import { finish } from "./history/snapshot-of.ts";

const NAMES = ["a", "b", "c"];
const topicRow = (at: number, value: number) => ({
  ...{ ...NO_TRAFFIC, topic: NAMES[at], recordsIn: value },
  ...{ leaders: 1, ledBytes: value, logBytes: value, incomplete: 0 },
});
const queueRow = (id: number, waiting: number) => ({ id, partitions: 1, waiting });

test("a snapshot that keeps unchanged rows equals a new one, and leaves the earlier snapshot as it was", () => {
  const random = new RandomStream(1, "rows");
  const view = new FakeView(1);
  view.addTopics(NAMES);
  const placements = new Placements(view);
  const earlier = { topics: new TopicStates(), queues: new QueueStates() };
  const emptyReport = () => ({
    topics: NAMES.map((_, at) => topicRow(at, 0)),
    queues: NAMES.map((_, at) => queueRow(at, 0)),
  });
  const reports: (ReturnType<typeof emptyReport> | undefined)[] = view.brokers().map(emptyReport);
  let queues = NAMES.map((topic, id) => ({ id, topic }) as QueueGroupInfo);
  let last: readonly [kept: ReturnType<typeof snapshotOf>, fresh: object] | undefined;
  const snapshotOf = (parts: SnapshotParts) => finish(combine(parts, earlier));
  let keptCount = 0;
  for (let round = 0; round < 300; round++) {
    const [broker, at, value, change] = [random.below(3), random.below(3), random.below(3), random.below(12)];
    const { topics, queues: rows } = reports[broker] ?? emptyReport();
    if (change === 0) reports[broker] = undefined;
    else if (change === 1) reports[broker] = { topics: topics.toReversed(), queues: rows.toReversed() };
    else if (change === 2) view.setLeader({ topic: NAMES[at] ?? "", partition: 0 }, broker, round);
    else if (change === 3) queues = queues.map((info) => ({ ...info, name: String(round) }));
    else {
      reports[broker] = {
        topics: topics.map((row) => (row.topic === NAMES[at] ? topicRow(at, value) : row)),
        queues: rows.map((row) => (row.id === at ? queueRow(at, value) : row)),
      };
    }
    const parts = {
      ...{ measuredMs: 0, self: view.self, controller: view.self, groups: [], queues },
      placements: finish(placements.all()),
      brokers: view.brokers().map((info, index) => ({
        ...{ info, isAlive: true, silentSinceMs: undefined },
        report: reports[index] as unknown as BrokerReport,
      })),
    };
    const [kept, fresh] = [snapshotOf(parts), finish(combine(parts))];
    assert.deepEqual(kept, fresh);
    assert.deepEqual(last?.[0], last?.[1]);
    if (kept.topics.get("a") === last?.[0].topics.get("a") && kept.queues[0] === last?.[0].queues[0]) keptCount += 1;
    last = [kept, fresh];
  }
  assert.ok(keptCount > 50, `an unchanged topic and queue were kept in ${keptCount} snapshots`);
});
