import assert from "node:assert/strict";
import { test } from "node:test";
import { ownCall } from "../../../../src/base/call-context.ts";
import { QuireError } from "../../../../src/base/errors.ts";
import { offset } from "../../../../src/base/ids.ts";
import { AbortedOffsets } from "../../../../src/core/broker/transactions/participant/aborted-offsets.ts";
import { askEach } from "../../../../src/protocols/kafka/service/group-requests.ts";
import {
  KafkaGroupLags,
  type KafkaGroupLagsOptions,
} from "../../../../src/protocols/kafka/service/kafka-group-lags.ts";
import type { KafkaGroupCoordinator } from "../../../../src/protocols/kafka/state/groups/kafka-group-coordinator.ts";
import { StoredGroups } from "../../../../src/protocols/kafka/state/groups/stored-groups.ts";
import { fixture } from "../../../core/broker/fixture.ts";
import { FakeClock, settle } from "../../../support/fake-clock.ts";
import { FakeView } from "../../../support/fake-view.ts";
import { immediateLane } from "../../../support/immediate-lane.ts";
import { withKafkaCalls } from "../../../support/with-kafka-calls.ts";

/**
 * A group whose member owns `orders/0`. Without `ofLeader`, that partition ends at offset 10, and its records are an
 * hour old.
 */
function setUp(ofLeader?: KafkaGroupLagsOptions["lagsAt"]) {
  const [view, clock, stored] = [new FakeView(1), new FakeClock(), new StoredGroups()];
  const at = { topic: "orders", partition: 0 };
  view.addTopic("orders", 1);
  const replicaSetId = view.partition(at)?.replicaSetId ?? assert.fail();
  const group = { groupId: "App", members: [{ memberId: "m", clientId: "c", partitions: [at] }] };
  const coordinator = { stored, list: () => [group], describe: () => group } as unknown as KafkaGroupCoordinator;
  const leader = { isDown: false, answerMs: 0 };
  const lag = { logStartOffset: offset(0), readableOffset: offset(10), abortedRecords: 1, lagMs: 3_600_000 };
  const lagsAt: KafkaGroupLagsOptions["lagsAt"] = async (offsets) => {
    clock.advance(leader.answerMs);
    return offsets.map((asked) =>
      leader.isDown ? new QuireError("LEADER_UNKNOWN", "no leader") : { ...lag, nextOffset: asked.offset },
    );
  };
  const lags = new KafkaGroupLags({
    lane: immediateLane,
    groups: { coordinators: () => [coordinator] },
    view,
    clock,
    lagsAt: ofLeader ?? lagsAt,
  });
  const commit = (committed: number): unknown =>
    stored.step(
      {
        kind: "commit",
        group: "App",
        nowMs: clock.wallMs(),
        offsets: [{ replicaSetId, offset: committed, leaderEpoch: -1, metadata: "" }],
      },
      1,
    );
  return { clock, leader, commit, lags, report: async () => (await lags.measure()).groups[0] ?? assert.fail() };
}

test("a Kafka group that commits the same offset again and again is stalled until the offset moves", async () => {
  const { clock, commit, report } = setUp();
  commit(3);
  assert.deepEqual((await report()).stalledOwners, []);
  clock.advance(20_000);
  commit(3);
  const { topics, stalledOwners } = await report();
  assert.deepEqual([topics[0]?.lagRecords, topics[0]?.stalledOffset], [6, 3]);
  assert.deepEqual(stalledOwners, [{ topic: "orders", partition: 0, memberId: "m", clientId: "c" }]);
  commit(5);
  const moved = await report();
  assert.deepEqual([moved.stalledOwners, moved.topics[0]?.recordsPerSecond], [[], 0.1]);
});

test("a Kafka group whose offset is in an aborted transaction is stalled at the first record after it", async () => {
  const { view, replica, dataPlane } = fixture();
  replica.add(["done", "aborted", "aborted", "stuck", "waiting"]);
  replica.machine.stateOf(AbortedOffsets).offsets.add(1, 3);
  const routing = withKafkaCalls({ view, dataPlane });
  const context = ownCall(() => 1_000);
  const { clock, commit, report } = setUp((offsets) =>
    askEach<"lag">(
      routing,
      offsets.map((at) => ({ ...at, kind: "lag" })),
      context,
    ),
  );
  commit(1);
  clock.advance(20_000);
  const [row] = (await report()).topics;
  assert.deepEqual([row?.lagRecords, row?.stalledOffset], [2, 3]);
});

test("the lag of a Kafka group is unknown while a leader does not answer", async () => {
  const { leader, commit, report } = setUp();
  commit(3);
  assert.equal((await report()).isComplete, true);
  leader.isDown = true;
  assert.equal((await report()).isComplete, false);
});

test("a measurement during which the process was paused for a minute is repeated within seconds", async () => {
  const { clock, leader, commit, lags, report } = setUp();
  commit(3);
  leader.answerMs = 60_000;
  await lags.measure();
  await settle();
  leader.answerMs = 0;
  commit(5);
  clock.advance(10_000);
  assert.equal((await report()).topics[0]?.lagRecords, 4);
});
