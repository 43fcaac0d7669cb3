import { term } from "../../../../src/base/ids.ts";
import type { Sliced } from "../../../../src/base/scheduler/sliced.ts";
import type { BrokerReport } from "../../../../src/core/links/broker-report.ts";
import { Placements } from "../../../../src/server/statistics/placements.ts";
import { combine, type Snapshot } from "../../../../src/server/statistics/snapshot.ts";
import { FakeGroupsView } from "../../../support/fake-groups-view.ts";
import { brokerAt, FakeView } from "../../../support/fake-view.ts";

/** Runs a computation without pauses. */
export function finish<T>(sliced: Sliced<T>): T {
  for (;;) {
    const step = sliced.next();
    if (step.done === true) return step.value;
  }
}

interface Contents {
  /** Bytes per second by topic. */
  readonly topics?: Readonly<Record<string, number>>;
  readonly topicId?: string;
  /** Unprocessed records by consumer group. */
  readonly groups?: Readonly<Record<string, number>>;
  /** The names of the Kafka groups that the first broker reports. They have no lag. */
  readonly kafkaGroups?: readonly string[];
  /** How long each broker has run. The brokers have the node ids 1, 2, …. Default: one broker. */
  readonly startedMs?: readonly number[];
}

/** Returns the state of a cluster whose first broker leads all partitions. */
export function snapshotOf({
  topics = { orders: 1 },
  topicId,
  groups = {},
  kafkaGroups = [],
  startedMs = [0],
}: Contents): Snapshot {
  const view = new FakeView(
    1,
    startedMs.map((_, at) => brokerAt(at + 1, `127.0.0.1:${at + 1}`)),
  );
  const groupsView = new FakeGroupsView();
  for (const group of Object.keys(groups)) groupsView.empty(group);
  const reportOf = (started: number, at: number): BrokerReport => ({
    memoryBytes: 50_000_000,
    cpu: 0.5,
    eventLoopDelayMs: 1,
    httpAddress: "",
    release: "9.9.9",
    startedMs: started,
    leaders: 0,
    replicas: 0,
    logBytes: 0,
    streams: 0,
    refusesRecords: false,
    lacksTls: false,
    lacksLogins: false,
    certificates: [],
    topics:
      at > 0
        ? []
        : Object.entries(topics).map(([topic, bytesIn]) => ({
            ...{ topic, bytesIn, recordsIn: bytesIn / 100, recordsOut: 0, bytesOut: 0 },
            ...{ leaders: 1, ledBytes: 7, logBytes: 7, incomplete: 0 },
          })),
    groups:
      at > 0
        ? []
        : Object.entries(groups).map(([group, lagRecords]) => ({
            ...{ group, topic: "orders", lagRecords, lagMs: lagRecords * 10 },
            ...{ recordsPerSecond: 1, stalledOffset: 0, stalledSinceMs: 0 },
          })),
    kafkaGroups:
      at > 0
        ? []
        : kafkaGroups.map((group) => ({ group, members: 1, topics: [], isComplete: true, stalledOwners: [] })),
    queues: [],
    followers: [],
  });
  for (const name of Object.keys(topics)) {
    const { assignments } = view.addTopic(name, 1, topicId === undefined ? {} : { topicId });
    for (const { partition } of assignments) view.setLeader({ topic: name, partition }, 1, term(1));
  }
  const brokers = view
    .brokers()
    .map((info, at) => ({ info, isAlive: true, silentSinceMs: undefined, report: reportOf(startedMs[at] ?? 0, at) }));
  const { self, controller } = view;
  return finish(
    combine({
      measuredMs: 0,
      self,
      controller,
      brokers,
      placements: finish(new Placements(view).all()),
      groups: groupsView.groups(),
      queues: [],
    }),
  );
}
