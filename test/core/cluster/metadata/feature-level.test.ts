import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { FEATURE_LEVEL_MIN, FIRST_FEATURE_LEVEL, NEWEST_FEATURE_LEVEL } from "../../../../src/base/feature-level.ts";
import { METADATA_REPLICA_SET } from "../../../../src/base/ids.ts";
import { checkFeatureLevelSupport } from "../../../../src/core/cluster/controller/brokers-admin.ts";
import {
  decodeFoundingRecord,
  encodeFoundingRecord,
} from "../../../../src/core/cluster/formation/cluster-membership.ts";
import { decodeCommand, encodeCommand } from "../../../../src/core/cluster/metadata/metadata-command.ts";
import { MetadataMachine } from "../../../../src/core/cluster/metadata/metadata-machine.ts";
import type { MetadataCommand } from "../../../../src/core/cluster/metadata/metadata-sections.ts";
import { MetadataState } from "../../../../src/core/cluster/metadata/metadata-state.ts";
import { EntryKind, type Frame } from "../../../../src/core/replica/replica-ports.ts";
import { broker, founding, node, spec } from "../examples.ts";
import { clusterOfThree, type FakeBroker, type FakeCluster } from "../fake-cluster.ts";
import { Founders } from "../formation/fake-founders.ts";
import { change } from "../group-examples.ts";
import { releasedCommands, releasedFoundingRecord, releasedSnapshot } from "./released-metadata.ts";

const refusal =
  (reason: string, message = /./) =>
  (error: unknown): boolean =>
    error instanceof QuireError && error.reason === reason && message.test(error.message);

const at = (cluster: FakeCluster, nodeId: number): FakeBroker =>
  cluster.brokers.get(node(nodeId)) ?? assert.fail(`broker ${nodeId} is down`);

/** A state at the newest level, with the brokers of `founding(1, 2, 3)`. */
function raisedState(): MetadataState {
  const state = new MetadataState(founding(1, 2, 3));
  state.apply({
    kind: "raise-feature-level",
    featureLevel: NEWEST_FEATURE_LEVEL,
    incarnations: ["disk-1", "disk-2", "disk-3"],
  });
  return state;
}

test("the commands and the snapshot of the first release give the same state", () => {
  const record = decodeFoundingRecord(Buffer.from(releasedFoundingRecord));
  const replayed = new MetadataState(record);
  for (const command of releasedCommands) replayed.apply(decodeCommand(Buffer.from(command)));
  const restored = new MetadataState(record);
  restored.restore(Buffer.from(releasedSnapshot));
  const expected = { ...JSON.parse(releasedSnapshot), version: 2, featureLevel: FIRST_FEATURE_LEVEL };
  for (const state of [replayed, restored]) assert.deepEqual(JSON.parse(state.snapshot().toString()), expected);
});

test("no cluster is founded while a founder runs a release that is too old", async () => {
  const founders = new Founders(1, 2, 3);
  founders.at(2).featureLevel = FEATURE_LEVEL_MIN - 1;
  await founders.startAll();
  await founders.clock.advance(10_000);
  for (const { membership } of founders.all.values()) assert.equal(membership, undefined);
  founders.at(2).featureLevel = NEWEST_FEATURE_LEVEL;
  await founders.clock.until(() => founders.formed);
  assert.equal(founders.at(1).membership?.founding.featureLevel, NEWEST_FEATURE_LEVEL);
});

test("a broker refuses a founding record, a command and a snapshot of a newer level, and asks for its upgrade", () => {
  const newer = NEWEST_FEATURE_LEVEL + 1;
  assert.throws(
    () => decodeFoundingRecord(encodeFoundingRecord({ ...founding(1), featureLevel: newer })),
    refusal("INVALID_FIELD", /upgrade this broker/),
  );
  const raise = encodeCommand({ kind: "raise-feature-level", featureLevel: newer, incarnations: [] });
  assert.throws(
    () => new MetadataState(founding(1)).apply(decodeCommand(raise)),
    refusal("UNSUPPORTED", /upgrade this broker/),
  );
  const snapshot = JSON.parse(raisedState().snapshot().toString()) as object;
  const restored = new MetadataState(founding(1, 2, 3));
  assert.throws(
    () => restored.restore(Buffer.from(JSON.stringify({ ...snapshot, featureLevel: newer }))),
    refusal("UNSUPPORTED", /upgrade this broker/),
  );
});

test("the level of a snapshot is restored, whether it was taken before the raise or after it", () => {
  const before = new MetadataState(founding(1, 2, 3)).snapshot();
  const state = raisedState();
  const after = state.snapshot();
  state.restore(before);
  assert.equal(state.sections.featureLevel.level, FIRST_FEATURE_LEVEL);
  state.restore(after);
  assert.equal(state.sections.featureLevel.level, NEWEST_FEATURE_LEVEL);
  assert.deepEqual(state.snapshot(), after);
});

test("a raise that was proposed twice changes nothing the second time, and a lower level is ignored", () => {
  const state = raisedState();
  for (const featureLevel of [NEWEST_FEATURE_LEVEL, FIRST_FEATURE_LEVEL]) {
    state.apply({ kind: "raise-feature-level", featureLevel, incarnations: ["disk-1", "disk-2", "disk-3"] });
    assert.equal(state.sections.featureLevel.level, NEWEST_FEATURE_LEVEL);
  }
});

test("of a registration and a raise at the same time, the one that is applied second is refused", () => {
  const registered = new MetadataState(founding(1, 2, 3));
  registered.apply({ kind: "register-broker", broker: broker(4) });
  assert.throws(
    () =>
      registered.apply({ kind: "raise-feature-level", featureLevel: 2, incarnations: ["disk-1", "disk-2", "disk-3"] }),
    refusal("CONFLICT", /broker 4/),
  );
  assert.equal(registered.sections.featureLevel.level, FIRST_FEATURE_LEVEL);

  const raised = raisedState();
  assert.throws(() => raised.apply({ kind: "register-broker", broker: broker(4) }), refusal("CONFLICT", /broker 4/));
  raised.apply({ kind: "register-broker", broker: broker(4), featureLevel: NEWEST_FEATURE_LEVEL });
  assert.ok(raised.sections.brokers.all.has(node(4)));
});

test("the controller raises the level, and all brokers apply it", async () => {
  const cluster = await clusterOfThree(founding(1, 2, 3));
  assert.equal(await at(cluster, 1).controller.raiseFeatureLevel(), NEWEST_FEATURE_LEVEL);
  for (const { machine } of cluster.brokers.values())
    assert.equal(machine.state.sections.featureLevel.level, NEWEST_FEATURE_LEVEL);
  const { frames } = cluster.set(METADATA_REPLICA_SET);
  const length = frames.length;
  assert.equal(await at(cluster, 1).controller.raiseFeatureLevel(), NEWEST_FEATURE_LEVEL);
  assert.equal(frames.length, length, "a second raise writes nothing");
  await at(cluster, 1).controller.createTopic({ name: "orders" });
  assert.match(frames.at(-1)?.body.toString() ?? "", /"version":2\}$/);
});

test("the check before an upgrade names each broker that is not connected and each that is too old", async () => {
  const cluster = await clusterOfThree(founding(1, 2, 3));
  cluster.featureLevels.set(node(2), FIRST_FEATURE_LEVEL);
  const { incarnation, replicas } = await cluster.stop(node(2));
  await cluster.boot(broker(2), at(cluster, 1).cluster.founding.founders[1]?.replicaId ?? assert.fail(), {
    incarnation,
    replicas,
  });
  await cluster.stop(node(3));
  assert.throws(
    () => checkFeatureLevelSupport(at(cluster, 1).view, NEWEST_FEATURE_LEVEL),
    (error) => {
      assert.ok(error instanceof QuireError);
      assert.equal(error.reason, "FEATURE_LEVEL_UNSUPPORTED");
      assert.match(
        error.message,
        /broker 2 at host2:9801 supports only level 1, broker 3 at host3:9801 is not connected; upgrade and start these brokers/,
      );
      assert.deepEqual(error.details, { featureLevel: NEWEST_FEATURE_LEVEL, brokers: "2,3" });
      return true;
    },
  );
});

test("only the controller raises the level", async () => {
  const cluster = await clusterOfThree(founding(1, 2, 3));
  await assert.rejects(at(cluster, 2).controller.raiseFeatureLevel(), refusal("NOT_LEADER"));
});

test("a raise whose controller dies has an unknown outcome, and the next controller finishes it", async () => {
  const cluster = await clusterOfThree(founding(1, 2, 3));
  const raise = at(cluster, 1).controller.raiseFeatureLevel();
  const stopped = cluster.stop(node(1));
  await assert.rejects(raise, refusal("WRITE_OUTCOME_UNKNOWN"));
  const disk = await stopped;
  await cluster.elect(METADATA_REPLICA_SET, node(2));
  assert.equal(
    at(cluster, 2).machine.state.sections.featureLevel.level,
    NEWEST_FEATURE_LEVEL,
    "the command had reached the other brokers",
  );
  assert.equal(await at(cluster, 2).controller.raiseFeatureLevel(), NEWEST_FEATURE_LEVEL);
  const back = await cluster.boot(broker(1), cluster.founding.founders[0]?.replicaId ?? assert.fail(), disk);
  assert.equal(back.machine.state.sections.featureLevel.level, NEWEST_FEATURE_LEVEL);
});

test("a raise that never reached another broker is lost with its controller, and the next one needs only a quorum", async () => {
  const cluster = await clusterOfThree(founding(1, 2, 3));
  const controller = at(cluster, 1);
  const raise = controller.controller.raiseFeatureLevel();
  cluster.set(METADATA_REPLICA_SET).frames.pop();
  await cluster.stop(node(1));
  await assert.rejects(raise, refusal("WRITE_OUTCOME_UNKNOWN"));
  await cluster.elect(METADATA_REPLICA_SET, node(2));
  assert.equal(at(cluster, 2).machine.state.sections.featureLevel.level, FIRST_FEATURE_LEVEL);
  assert.equal(await at(cluster, 2).controller.raiseFeatureLevel(), FEATURE_LEVEL_MIN);
});

test("a broker below the cluster's level cannot register, whether it is new or known", async () => {
  const cluster = await clusterOfThree(founding(1, 2, 3));
  const { controller } = at(cluster, 1);
  await controller.registerBroker(broker(4), NEWEST_FEATURE_LEVEL);
  await controller.raiseFeatureLevel();
  for (const tooOld of [broker(5), { ...broker(2), address: "moved:9701" }])
    await assert.rejects(
      controller.registerBroker(tooOld, FIRST_FEATURE_LEVEL),
      refusal("FEATURE_LEVEL_UNSUPPORTED", /supports feature level 1; .* upgrade broker [25]$/),
    );
  await controller.registerBroker(broker(5), NEWEST_FEATURE_LEVEL);
  assert.deepEqual(at(cluster, 2).view.broker(node(5)), { ...broker(5), metadataReplicaId: 5 });
});

test("a view says which level each connected broker supports", async () => {
  const cluster = await clusterOfThree(founding(1, 2, 3));
  const { view } = at(cluster, 1);
  view.onPeerUp(node(2), "disk-2", FIRST_FEATURE_LEVEL);
  await cluster.stop(node(3));
  assert.deepEqual(
    [1, 2, 3].map((nodeId) => view.featureLevelOf(node(nodeId))),
    [NEWEST_FEATURE_LEVEL, FIRST_FEATURE_LEVEL, undefined],
  );
});

test("commands of level 2 are dated by their frames, and those of level 1 by themselves", () => {
  const machine = new MetadataMachine(founding(1, 2, 3));
  const apply = (index: number, command: MetadataCommand, frame: Partial<Frame>): void =>
    machine.apply({ ...frame, index, kind: EntryKind.command, body: encodeCommand(command) } as Frame);
  const create = (name: string): MetadataCommand => ({
    kind: "create-topic",
    topicId: name,
    createdMs: 5,
    spec: { ...spec(name, 1, 1), writeQuorum: 1, readQuorum: 1 },
    placements: [[node(1)]],
  });
  apply(1, { ...create("old") }, { version: 1, acceptedTimeMs: 0 });
  apply(2, { ...create("new") }, { version: 2, acceptedTimeMs: 7 });
  apply(3, { kind: "change-group", change: change(undefined, { nowMs: 5 }) }, { version: 2, acceptedTimeMs: 8 });
  const { topics, groups } = machine.state.sections;
  assert.deepEqual(
    [topics.all.get("old")?.createdMs, topics.all.get("new")?.createdMs, groups.all.get("billing")?.emptySinceMs],
    [5, 7, 8],
  );
});
