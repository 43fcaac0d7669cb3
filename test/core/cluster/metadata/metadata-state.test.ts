import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { NEWEST_FEATURE_LEVEL } from "../../../../src/base/feature-level.ts";
import { type LogIndex, METADATA_REPLICA_SET } from "../../../../src/base/ids.ts";
import { limits } from "../../../../src/base/limits.ts";
import { decodeCommand, encodeCommand } from "../../../../src/core/cluster/metadata/metadata-command.ts";
import { MetadataMachine } from "../../../../src/core/cluster/metadata/metadata-machine.ts";
import type { MetadataCommand } from "../../../../src/core/cluster/metadata/metadata-sections.ts";
import { MetadataState } from "../../../../src/core/cluster/metadata/metadata-state.ts";
import { EPOCHS_PER_INIT } from "../../../../src/core/cluster/metadata/producers.ts";
import type { StoredTopic } from "../../../../src/core/cluster/metadata/topics.ts";
import type { ProducerInfo } from "../../../../src/core/cluster/view.ts";
import { EntryKind, type Frame } from "../../../../src/core/replica/replica-ports.ts";
import * as fc from "../../../support/fast-check.ts";
import { broker, founding, id, node, settings, spec } from "../examples.ts";

const refusal = (reason: string) => (error: unknown) => error instanceof QuireError && error.reason === reason;

const create = (name: string, placements: number[][]): MetadataCommand => ({
  kind: "create-topic",
  topicId: `id-of-${name}`,
  createdMs: 5,
  spec: {
    ...spec(name, placements.length, placements[0]?.length ?? 1),
    writeQuorum: Math.min(2, placements[0]?.length ?? 1),
    readQuorum: Math.min(2, placements[0]?.length ?? 1),
  },
  placements: placements.map((nodes) => nodes.map(node)),
});

test("at first, the founders are the brokers and the voters of the metadata", () => {
  const state = new MetadataState(founding(1, 2, 3));
  assert.deepEqual([...state.sections.brokers.all.keys()], [1, 2, 3]);
  assert.deepEqual(state.targetOf(METADATA_REPLICA_SET), {
    voters: [1, 2, 3].map((n) => ({ replicaId: n, nodeId: n })),
    w: 2,
    r: 2,
    learners: [],
  });
});

test("a new broker is a learner of the metadata, and keeps its replica id when it registers again", () => {
  const state = new MetadataState(founding(1, 2, 3));
  const first = state.apply({ kind: "register-broker", broker: broker(7) });
  const again = state.apply({ kind: "register-broker", broker: { ...broker(7), address: "moved:1" } });
  assert.deepEqual(first.result, { metadataReplicaId: 4 });
  assert.deepEqual(again.result, first.result);
  assert.equal(state.sections.brokers.all.get(node(7))?.address, "moved:1");
  assert.deepEqual(state.targetOf(METADATA_REPLICA_SET)?.learners, [{ replicaId: 4, nodeId: 7 }]);
});

test("a broker with a new disk gets new replica ids in all partitions, and its former disk is refused for ever", () => {
  const state = new MetadataState(founding(1, 2, 3));
  const created = state.apply(
    create("orders", [
      [1, 2, 3],
      [2, 3, 1],
    ]),
  ).result as StoredTopic;
  const { result, change } = state.apply({ kind: "register-broker", broker: broker(2, "new-disk") });
  const former = new Set(
    created.assignments.flatMap((partition) => partition.replicas.map((replica) => replica.replicaId)),
  );
  for (const partition of state.sections.topics.all.get("orders")?.assignments ?? []) {
    const at = partition.replicas.findIndex((replica) => replica.nodeId === node(2));
    const replica = partition.replicas[at];
    assert.ok(replica !== undefined && !former.has(replica.replicaId), "the position stays, with a new id");
    assert.equal(at, partition.partition === 0 ? 1 : 0, "the preferred leader stays the preferred leader");
    assert.deepEqual(
      partition.initial,
      created.assignments[partition.partition]?.initial,
      "the initial configuration never changes",
    );
  }
  assert.deepEqual(result, {
    metadataReplicaId: state.targetOf(METADATA_REPLICA_SET)?.voters.find((voter) => voter.nodeId === node(2))
      ?.replicaId,
  });
  assert.deepEqual(change.replicaSets, [0, 1, 2]);
  assert.ok(state.sections.brokers.isRetired("disk-2"));
  assert.throws(() => state.apply({ kind: "register-broker", broker: broker(2) }), refusal("CLUSTER_MISMATCH"));
  assert.throws(
    () => state.apply({ kind: "register-broker", broker: broker(9, "disk-2") }),
    refusal("CLUSTER_MISMATCH"),
  );
});

test("a deleted replica set is told apart from one that this state does not know yet", () => {
  const state = new MetadataState(founding(1, 2, 3));
  assert.equal(state.isDeleted(id(1)), false);
  state.apply(create("orders", [[1, 2, 3]]));
  assert.equal(state.isDeleted(id(1)), false);
  state.apply({ kind: "delete-topic", name: "orders" });
  assert.equal(state.isDeleted(id(1)), true);
  assert.equal(state.isDeleted(id(2)), false);
  assert.equal(state.isDeleted(METADATA_REPLICA_SET), false);
  const again = state.apply(create("orders", [[1, 2, 3]])).result as StoredTopic;
  assert.equal(again.assignments[0]?.replicaSetId, 2, "ids are never used again");
});

test("of two conflicting commands, the second is refused", () => {
  const state = new MetadataState(founding(1, 2, 3));
  const { topicId } = state.apply(create("orders", [[1, 2, 3]])).result as StoredTopic;
  assert.throws(
    () => state.apply(create("orders", [[1, 2, 3]])),
    (error) =>
      error instanceof QuireError && error.reason === "TOPIC_ALREADY_EXISTS" && error.details["asRequested"] === "true",
  );
  const grow: MetadataCommand = {
    kind: "update-topic",
    name: "orders",
    topicId,
    partitionsBefore: 1,
    added: [[node(1), node(2), node(3)]],
  };
  state.apply(grow);
  assert.throws(() => state.apply(grow), refusal("CONFLICT"));
  assert.throws(() => state.apply({ ...grow, topicId: "another", added: [] }), refusal("CONFLICT"));
  assert.throws(
    () => state.apply({ ...grow, partitionsBefore: 2, added: [], writeQuorum: 1 }),
    refusal("INVALID_QUORUM"),
  );
  assert.throws(() => state.apply({ kind: "delete-topic", name: "nothing" }), refusal("TOPIC_NOT_FOUND"));
  assert.throws(() => state.apply(create("elsewhere", [[1, 2, 9]])), refusal("CONFLICT"));
  assert.throws(() => state.apply(create("twice", [[1, 2, 2]])), refusal("CONFLICT"));
});

test("W and R change for all partitions of a topic, and the initial configurations stay", () => {
  const state = new MetadataState(founding(1, 2, 3));
  const { topicId } = state.apply(create("orders", [[1, 2, 3]])).result as StoredTopic;
  state.apply({
    kind: "update-topic",
    name: "orders",
    topicId,
    partitionsBefore: 1,
    added: [[3, 1, 2].map(node)],
    writeQuorum: 3,
    settings: { retentionMs: 60_000 },
  });
  const topic = state.sections.topics.all.get("orders");
  assert.deepEqual(
    [topic?.version, topic?.partitions, topic?.writeQuorum, topic?.settings.retentionMs],
    [2, 2, 3, 60_000],
  );
  assert.deepEqual([state.targetOf(id(1))?.w, state.targetOf(id(2))?.w], [3, 3]);
  assert.deepEqual(
    topic?.assignments.map((partition) => partition.initial.w),
    [2, 3],
  );
});

test("a command of a newer release halts the replica", () => {
  assert.deepEqual(decodeCommand(encodeCommand({ kind: "delete-topic", name: "x" })), {
    kind: "delete-topic",
    name: "x",
  });
  const machine = new MetadataMachine(founding(1));
  const paint = { index: 1, kind: EntryKind.command, body: Buffer.from('{"version":1,"kind":"paint-topic"}') } as Frame;
  assert.throws(() => machine.apply(paint), refusal("UNSUPPORTED"));
  assert.throws(
    () => decodeCommand(Buffer.from('{"version":3,"kind":"delete-topic","name":"x"}')),
    refusal("UNSUPPORTED"),
  );
});

test("a snapshot of another cluster or of a newer release is refused", () => {
  const state = new MetadataState(founding(1));
  const other = { ...founding(1), clusterId: "another" };
  assert.throws(() => state.restore(new MetadataState(other).snapshot()), refusal("CLUSTER_MISMATCH"));
  assert.throws(() => state.restore(Buffer.from('{"version":9}')), refusal("UNSUPPORTED"));
});

test("a proposer gets the outcome of its own entry, also if a later proposal has the same log index", () => {
  const machine = new MetadataMachine(founding(1, 2, 3));
  const at = 7 as LogIndex;
  const lost = machine.expect(at);
  const later = machine.expect(at);
  machine.forget(lost);
  machine.apply({
    index: at,
    kind: EntryKind.command,
    body: encodeCommand({ kind: "delete-topic", name: "none" }),
  } as Frame);
  assert.equal(lost.outcome, undefined);
  assert.ok(
    later.outcome !== undefined && "refusal" in later.outcome && later.outcome.refusal.reason === "TOPIC_NOT_FOUND",
  );
});

const nodes = fc.integer({ min: 1, max: 4 });
/** Each topic has its own number of replicas, so that most of the random commands are valid. */
const topics = fc.constantFrom({ name: "a", n: 1 }, { name: "b", n: 2 }, { name: "c", n: 3 });
const rowsOf = (n: number): fc.Arbitrary<number[][]> =>
  fc.array(fc.shuffledSubarray([1, 2, 3], { minLength: n, maxLength: n }), { minLength: 1, maxLength: 2 });
const commands: fc.Arbitrary<MetadataCommand> = fc.oneof(
  fc.record({ nodeId: nodes, disk: fc.integer({ min: 1, max: 3 }) }).map(
    ({ nodeId, disk }): MetadataCommand => ({
      kind: "register-broker",
      broker: broker(nodeId, `disk-${nodeId}-${disk}`),
    }),
  ),
  topics.chain(({ name, n }) => rowsOf(n).map((rows) => create(name, rows))),
  topics.chain(({ name, n }) =>
    fc
      .record({
        before: fc.integer({ min: 1, max: 3 }),
        added: fc.option(rowsOf(n)),
        w: fc.option(fc.integer({ min: 1, max: 3 })),
      })
      .map(
        ({ before, added, w }): MetadataCommand => ({
          kind: "update-topic",
          name,
          topicId: `id-of-${name}`,
          partitionsBefore: before,
          added: (added ?? []).map((row) => row.map(node)),
          ...(w !== null && { writeQuorum: w }),
          settings: { ...settings, retentionMs: before * 1_000 },
        }),
      ),
  ),
  topics.map(({ name }): MetadataCommand => ({ kind: "delete-topic", name })),
);

test("replaying commands from any snapshot gives the same state, refusals change nothing, and no id is used twice", async () => {
  await fc.assert(
    fc.property(fc.array(commands, { maxLength: 25 }), fc.nat(25), (list, cut) => {
      const state = new MetadataState(founding(1, 2, 3));
      let restored = new MetadataState(founding(1, 2, 3));
      const initial = new Map<number, string>();
      const owner = new Map<number, string>();
      list.forEach((command, at) => {
        if (at === cut) {
          const copy = new MetadataState(founding(1, 2, 3));
          copy.restore(restored.snapshot());
          restored = copy;
        }
        const before = state.snapshot();
        try {
          state.apply(decodeCommand(encodeCommand(command)));
        } catch (error) {
          assert.ok(error instanceof QuireError, String(error));
          assert.deepEqual(state.snapshot(), before);
        }
        try {
          restored.apply(command);
        } catch (error) {
          assert.ok(error instanceof QuireError);
        }
        for (const topic of state.sections.topics.all.values()) {
          for (const partition of topic.assignments) {
            const begun = JSON.stringify(partition.initial);
            assert.equal(initial.get(partition.replicaSetId) ?? begun, begun);
            initial.set(partition.replicaSetId, begun);
            for (const { replicaId, nodeId } of partition.replicas) {
              const now = `${partition.replicaSetId}@${nodeId}@${state.sections.brokers.all.get(nodeId)?.incarnation}`;
              assert.equal(owner.get(replicaId) ?? now, now, "a replica id belongs to one replica set on one disk");
              owner.set(replicaId, now);
            }
          }
        }
      });
      assert.deepEqual([...restored.sections.topics.all], [...state.sections.topics.all]);
      assert.deepEqual([...restored.sections.brokers.all], [...state.sections.brokers.all]);
      assert.equal(restored.snapshot().toString(), state.snapshot().toString());
    }),
    { numRuns: 300 },
  );
});

test("no producer id is reserved twice, and a named producer keeps its id and gets higher epochs each time", () => {
  const state = new MetadataState(founding(1, 2, 3));
  const apply = (command: MetadataCommand) => state.apply(decodeCommand(encodeCommand(command))).result as ProducerInfo;
  const first = apply({ kind: "reserve-producer-ids", count: 1_000 });
  const named = apply({ kind: "init-producer", name: "billing-1" });
  const second = apply({ kind: "reserve-producer-ids", count: 10 });
  const again = apply({ kind: "init-producer", name: "billing-1" });
  assert.deepEqual([first.producerId, named.producerId, second.producerId], [1, 1_001, 1_002]);
  assert.equal(again.producerId, named.producerId);
  assert.equal(again.epoch, named.epoch + named.epochs);
  assert.deepEqual(
    [state.sections.producers.epochOf(named.producerId), state.sections.producers.epochOf(first.producerId)],
    [again.epoch, undefined],
  );
  const copy = new MetadataState(founding(1, 2, 3));
  copy.restore(state.snapshot());
  assert.equal(copy.sections.producers.epochOf(named.producerId), again.epoch);
  assert.deepEqual(copy.apply({ kind: "init-producer", name: "billing-1" }).result, {
    ...again,
    epoch: again.epoch + again.epochs,
  });
  assert.deepEqual(copy.apply({ kind: "reserve-producer-ids", count: 1 }).result, {
    producerId: 1_012,
    epoch: 0,
    epochs: limits.sequenceMax,
  });
});

test("a snapshot from before there were producers can be restored", () => {
  const { producers: _, ...old } = JSON.parse(new MetadataState(founding(1, 2, 3)).snapshot().toString()) as Record<
    string,
    unknown
  >;
  const state = new MetadataState(founding(1, 2, 3));
  state.restore(Buffer.from(JSON.stringify(old)));
  assert.equal((state.apply({ kind: "reserve-producer-ids", count: 5 }).result as ProducerInfo).producerId, 1);
});

test("the number of named producers is limited, and so are the initializations of one", () => {
  const state = new MetadataState(founding(1, 2, 3));
  for (let n = 0; n < limits.namedProducers; n++) state.apply({ kind: "init-producer", name: `p${n}` });
  assert.throws(() => state.apply({ kind: "init-producer", name: "one-more" }), refusal("QUOTA_EXCEEDED"));
  const lives = new MetadataState(founding(1, 2, 3));
  const most = Math.floor(limits.sequenceMax / EPOCHS_PER_INIT);
  for (let n = 0; n < most; n++) lives.apply({ kind: "init-producer", name: "often" });
  assert.throws(() => lives.apply({ kind: "init-producer", name: "often" }), refusal("QUOTA_EXCEEDED"));
});

test("a user who has all producer names gets no more, and other users still get some, also after a snapshot", () => {
  const filled = new MetadataState(founding(1, 2, 3));
  filled.apply({
    kind: "raise-feature-level",
    featureLevel: NEWEST_FEATURE_LEVEL,
    incarnations: ["disk-1", "disk-2", "disk-3"],
  });
  for (let n = 0; n < limits.namedProducers; n++)
    filled.apply({ kind: "init-producer", name: `p${n}`, owner: "eve" }, 1_000);
  const state = new MetadataState(founding(1, 2, 3));
  state.restore(filled.snapshot());
  assert.throws(
    () => state.apply({ kind: "init-producer", name: "one-more", owner: "eve" }),
    refusal("QUOTA_EXCEEDED"),
  );
  assert.equal((state.apply({ kind: "init-producer", name: "billing", owner: "ada" }).result as ProducerInfo).epoch, 0);
});
