import assert from "node:assert/strict";
import { test } from "node:test";
import { type ReplicaSetId, term } from "../../../../src/base/ids.ts";
import type { Frame } from "../../../../src/base/records/frame.ts";
import { ModuleLeaderships } from "../../../../src/core/broker/partition/module-leaderships.ts";
import { ModuleTicks } from "../../../../src/core/broker/partition/module-ticks.ts";
import type {
  LedPartition,
  ModuleLeadership,
  ModuleState,
  PartitionModule,
} from "../../../../src/core/broker/partition/partition-module.ts";
import { PartitionState } from "../../../../src/core/broker/partition/partition-state.ts";
import { EntryKind } from "../../../../src/core/replica/replica-ports.ts";
import { installedModules } from "../../../../src/installed/state.ts";
import { batchOf, headerOf } from "../../../support/batches.ts";
import { FakeClock, settle } from "../../../support/fake-clock.ts";
import { FakeGroupsView } from "../../../support/fake-groups-view.ts";
import { FakeReplica } from "../../../support/fake-replica.ts";
import { FakeView } from "../../../support/fake-view.ts";
import { immediateLane } from "../../../support/immediate-lane.ts";
import { wallTime } from "../../../support/wall-time.ts";

/** Counts urgent records, and is set back by an entry of its own. */
class UrgentCount implements ModuleState {
  urgent = 0;
  get isEmpty(): boolean {
    return this.urgent === 0;
  }
  apply({ kind, batch }: Frame): void {
    this.urgent = kind === EntryKind.records ? this.urgent + batch.recordCount : 0;
  }
  encode(): Buffer {
    return Buffer.of(this.urgent);
  }
  decode(content: Buffer): void {
    this.urgent = content.readUInt8(0);
  }
  clear(): void {
    this.urgent = 0;
  }
}

/** Sets the count back at each tick. */
class UrgentReset implements ModuleLeadership {
  readonly partition: LedPartition;
  constructor(partition: LedPartition) {
    this.partition = partition;
  }
  tick(): void {
    if (this.partition.states.stateOf(UrgentCount).isEmpty) return;
    this.partition.leadership.propose({ kind: EntryKind.command, body: Buffer.alloc(0) }, () => {});
  }
}

const urgentModule: PartitionModule = {
  name: "test",
  entryKinds: [EntryKind.command],
  isChangedBy: ({ batch }) => batch.priority > 0,
  section: { tag: 200, version: 1 },
  stateClass: UrgentCount,
  leadershipClass: UrgentReset,
  tickMs: () => 1_000,
};
const modules = [...installedModules, urgentModule];

/** A partition that this broker leads, with the module installed. */
function scene() {
  const clock = new FakeClock();
  const view = new FakeView(1);
  const id = view.addTopic("orders").assignments[0]?.replicaSetId as ReplicaSetId;
  const replica = new FakeReplica(id, new PartitionState(modules));
  const settings = { producers: { expireMs: 60_000, perPartitionMax: 10 } };
  const services = {
    clock,
    view,
    settings,
    time: wallTime(clock),
    groups: new FakeGroupsView(),
    producerEpoch: () => undefined,
  };
  const leaderships = new ModuleLeaderships({ ...services, replicaOf: () => replica }, modules);
  const ticks = new ModuleTicks(
    { replicas: () => [replica], leaderships, clock, lane: immediateLane, settings },
    modules,
  );
  const write = async (priority: number): Promise<void> => {
    const batch = batchOf(["a", "b"]);
    replica.propose({ kind: EntryKind.records, batch: { ...headerOf(batch), priority }, body: batch.body }, () => {});
    await settle();
  };
  return { clock, view, replica, leaderships, ticks, write, state: replica.machine };
}

test("the state of a new module follows its record batches and entries, and only partitions that use the module have one", async () => {
  const { write, state, clock } = scene();
  await write(0);
  assert.equal(state.hasStateOf(urgentModule), false);
  await write(5);
  await write(0);
  assert.equal(state.stateOf(UrgentCount).urgent, 2);
  clock.advance(1_000);
  await settle();
  assert.equal(state.stateOf(UrgentCount).urgent, 0, "the leadership has proposed an entry at its tick");
});

test("snapshots carry the state of a new module, and a broker without the module refuses them", async () => {
  const { write, state } = scene();
  const empty = state.snapshot();
  await write(5);
  const copy = new PartitionState(modules);
  copy.restore(state.snapshot());
  assert.equal(copy.stateOf(UrgentCount).urgent, 2);
  copy.restore(empty);
  assert.equal(copy.stateOf(UrgentCount).urgent, 0);
  assert.throws(
    () => new PartitionState(installedModules).restore(state.snapshot()),
    /section 200 that this broker does not know/,
  );
});

test("the leadership of a new module begins when the leader begins to serve, and lasts for one term", async () => {
  const { write, replica, view, leaderships } = scene();
  await write(5);
  const first = leaderships.of(replica, UrgentReset);
  assert.equal(first.partition.name, "orders/0");
  assert.equal(leaderships.of(replica, UrgentReset), first);
  replica.stepDown(null);
  view.changed({ leaders: [replica.replicaSetId] });
  assert.equal(first.partition.leadership.isLed, false);
  replica.role = "leader";
  replica.serving = true;
  replica.term = term(9);
  view.changed({ leaders: [replica.replicaSetId] });
  const second = leaderships.of(replica, UrgentReset);
  assert.notEqual(second, first);
  assert.deepEqual([first.partition.leadership.isLed, second.partition.leadership.isLed], [false, true]);
});
