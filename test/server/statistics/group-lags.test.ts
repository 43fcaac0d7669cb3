import assert from "node:assert/strict";
import { test } from "node:test";
import { type Offset, offset, replicaSetId } from "../../../src/base/ids.ts";
import type { TimedRecord } from "../../../src/core/broker/group-offsets/batch-times.ts";
import type { GroupOffset } from "../../../src/core/broker/group-offsets/group-offset-table.ts";
import type { GroupOffsetWriter } from "../../../src/core/broker/group-offsets/group-offset-writer.ts";
import type { GroupReport } from "../../../src/core/links/broker-report.ts";
import { GroupLags } from "../../../src/server/statistics/group-lags.ts";
import { FakeClock, settle } from "../../support/fake-clock.ts";
import { FakeGroupsView } from "../../support/fake-groups-view.ts";
import { FakeReplica } from "../../support/fake-replica.ts";
import { FakeView } from "../../support/fake-view.ts";
import { immediateLane } from "../../support/immediate-lane.ts";

const HOUR_MS = 3_600_000;

/** A partition to which one record is written every 100 ms, with groups that a test moves. */
class Partition {
  readonly clock = new FakeClock();
  readonly groups = new FakeGroupsView();
  readonly committed = new Map<string, GroupOffset>();
  /** The time that a read from the log takes. */
  readMs = 0;
  reads = 0;
  readonly #beganMs = this.clock.wallMs();
  readonly #lags: GroupLags;

  readonly view = new FakeView(1);

  /** With `isChild`, this is partition 1, which a growth has added. */
  constructor({ isChild = false } = {}) {
    const { view } = this;
    view.addTopic("orders", isChild ? 2 : 1, isChild ? { growths: [{ from: 1, to: 2, fences: [5] }] } : {});
    const { clock, committed } = this;
    const endOf = (): Offset => this.end;
    const replica = new (class extends FakeReplica {
      override get highWatermark(): Offset {
        return endOf();
      }
    })(view.partition({ topic: "orders", partition: isChild ? 1 : 0 })?.replicaSetId ?? replicaSetId(1));
    const writer = {
      table: { entries: () => committed, get: (group: string) => committed.get(group) },
      times: { at: (record: Offset) => this.#read(record) },
      rateOf: () => 0,
    } as unknown as GroupOffsetWriter;
    const leaderships = { ifUsed: () => writer } as unknown as ConstructorParameters<
      typeof GroupLags
    >[0]["leaderships"];
    this.#lags = new GroupLags({
      lane: immediateLane,
      replicas: () => [replica],
      view,
      groups: this.groups,
      leaderships,
      clock,
    });
  }

  get end(): Offset {
    return offset((this.clock.wallMs() - this.#beganMs) / 100);
  }

  /**
   * Sets the offset of a group, which it has just committed.
   *
   * @param next undefined if the group has committed nothing yet
   */
  commit(group: string, next: number | undefined): void {
    if (this.groups.group(group) === undefined) this.groups.own(group, replicaSetId(1), "m-1");
    const state =
      next === undefined
        ? { offset: undefined, committedMs: 0 }
        : { offset: offset(next), committedMs: this.clock.wallMs() };
    this.committed.set(group, { ...state, generation: this.groups.newestGeneration });
  }

  async measure(): Promise<readonly GroupReport[]> {
    return (await this.#lags.measure()).groups;
  }

  async lagsMs(): Promise<readonly (number | undefined)[]> {
    return (await this.measure()).map(({ lagMs }) => lagMs);
  }

  /** The producers' clocks are an hour slow. */
  async #read(record: Offset): Promise<TimedRecord> {
    this.reads += 1;
    if (this.readMs > 0) await settle();
    this.clock.advance(this.readMs);
    const acceptedMs = this.#beganMs + record * 100;
    return { offset: record, timestampMs: acceptedMs - HOUR_MS, acceptedMs };
  }
}

test("the lag is the time since the leader accepted the next record, whatever its timestamp is", async () => {
  const partition = new Partition();
  partition.clock.advance(60_000);
  for (const behindMs of [2_000, 2_000, 500, 500, 2_000]) {
    partition.clock.advance(1_000);
    partition.commit("billing", partition.end - behindMs / 100);
    assert.deepEqual(await partition.lagsMs(), [behindMs]);
  }
});

test("a slow disk delays a measurement only for a moment, and all groups have their turn", async () => {
  const partition = new Partition();
  partition.clock.advance(60_000);
  const groups = Array.from({ length: 100 }, (_, at) => `group-${at}`);
  for (const group of groups) partition.commit(group, 10);
  partition.readMs = 20;
  const beganMs = partition.clock.monotonicMs();
  assert.ok((await partition.lagsMs()).includes(undefined));
  assert.ok(partition.clock.monotonicMs() - beganMs < 1_000);
  while ((await partition.lagsMs()).includes(undefined));
  assert.equal(partition.reads, groups.length, "each time is read once");
});

test("a group that was deleted and created again waits only since then", async () => {
  const partition = new Partition();
  partition.clock.advance(60_000);
  partition.commit("billing", undefined);
  await partition.measure();
  partition.committed.delete("billing");
  partition.clock.advance(HOUR_MS);
  assert.deepEqual(await partition.measure(), []);

  partition.commit("billing", undefined);
  const createdMs = partition.clock.wallMs();
  await partition.measure();
  partition.clock.advance(20_000);
  assert.deepEqual(
    (await partition.measure()).map(({ stalledSinceMs }) => stalledSinceMs),
    [createdMs],
  );
});

test("a child that waits has a lag, but is stalled only when it has an owner", async () => {
  const partition = new Partition({ isChild: true });
  const [parent, child] = partition.view.topic("orders")?.assignments ?? [];
  partition.groups.own("billing", parent?.replicaSetId ?? assert.fail(), "m-1");
  partition.commit("billing", 0);
  partition.clock.advance(60_000);
  const measure = async () => (await partition.measure()).map((report) => [report.lagRecords, report.stalledPartition]);
  assert.deepEqual(await measure(), [[600, undefined]]);
  partition.groups.own("billing", child?.replicaSetId ?? assert.fail(), "m-1");
  assert.deepEqual(await measure(), [[600, 1]]);
});
