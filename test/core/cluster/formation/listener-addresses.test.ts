/** The addresses of listeners on their way from a broker into the metadata. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { NEWEST_FEATURE_LEVEL } from "../../../../src/base/feature-level.ts";
import { METADATA_REPLICA_SET } from "../../../../src/base/ids.ts";
import { limits } from "../../../../src/base/limits.ts";
import { silentLogger } from "../../../../src/base/ports.ts";
import { Registration } from "../../../../src/core/cluster/formation/registration.ts";
import { Brokers } from "../../../../src/core/cluster/metadata/brokers.ts";
import { decodeCommand } from "../../../../src/core/cluster/metadata/metadata-command.ts";
import { brokerInfoFrom, brokerMessage } from "../../../../src/core/links/formation-messages.ts";
import { peerService } from "../../../../src/core/links/peer-service.ts";
import { broker, founding, node, rid } from "../examples.ts";
import { clusterOfThree } from "../fake-cluster.ts";

const listeners = { kafka: "two:9092", pigeon: "two:7070" };

async function clusterAt(featureLevel: number) {
  const cluster = await clusterOfThree({ ...founding(1, 2, 3), featureLevel });
  const [one, two] = [cluster.brokers.get(node(1)), cluster.brokers.get(node(2))];
  assert.ok(one && two);
  return { cluster, one, two };
}

test("the addresses of all listeners are stored, and then nothing is retried", async () => {
  const { cluster, one, two } = await clusterAt(NEWEST_FEATURE_LEVEL);
  const registration = new Registration({
    self: { ...broker(2), listeners },
    view: two.view,
    register: (info) => one.controller.registerBroker(info, NEWEST_FEATURE_LEVEL),
    registerElsewhere: () => assert.fail("this broker knows a controller"),
    onRemoved: () => assert.fail("this broker was not removed"),
    clock: cluster.clock,
    logger: silentLogger,
  });
  await cluster.clock.advance(60_000);
  assert.deepEqual([one.view.broker(node(2))?.listeners, cluster.clock.timers], [listeners, 0]);
  registration.stop();
});

test("the command that registers a broker has the Kafka address in a field of its own", async () => {
  const { cluster, one } = await clusterAt(NEWEST_FEATURE_LEVEL);
  await one.controller.registerBroker({ ...broker(2), listeners }, NEWEST_FEATURE_LEVEL);
  const command = decodeCommand(
    cluster.sets.get(METADATA_REPLICA_SET)?.frames.at(-1)?.body ?? assert.fail("nothing was proposed"),
  );
  assert.deepEqual("broker" in command && command.broker, {
    ...broker(2),
    kafkaAddress: "two:9092",
    listeners: { pigeon: "two:7070" },
  });
});

test("a snapshot of an earlier release is read, and written again unchanged", () => {
  const saved = {
    brokers: [
      { ...broker(1), kafkaAddress: "one:9092", metadataReplicaId: rid(1) },
      { ...broker(2), metadataReplicaId: rid(2) },
    ],
    retired: [],
  };
  const section = new Brokers(founding(1, 2));
  section.restore(saved);
  assert.deepEqual(
    [...section.all.values()].map((stored) => stored.listeners),
    [{ kafka: "one:9092" }, undefined],
  );
  assert.deepEqual(section.save(), saved);
});

test("a message between brokers has the Kafka address in a field of its own, and the others beside it", () => {
  const { requestSerialize, requestDeserialize } = peerService.RegisterBroker;
  for (const info of [broker(2), { ...broker(2), listeners }]) {
    const received = requestDeserialize(requestSerialize({ broker: brokerMessage(info, NEWEST_FEATURE_LEVEL) })).broker;
    assert.equal(received?.kafkaAddress, info.listeners?.["kafka"] ?? "");
    assert.deepEqual(brokerInfoFrom(received), info);
  }
});

test("the controller refuses too many listeners, and wrong names and addresses", async () => {
  const { one } = await clusterAt(NEWEST_FEATURE_LEVEL);
  const many = Object.fromEntries(
    Array.from({ length: limits.listenersPerBroker + 1 }, (_, at) => [`p${at}`, "two:1"]),
  );
  for (const wrong of [
    many,
    { "": "two:1" },
    { ["p".repeat(16)]: "two:1" },
    { pigeon: "" },
    { pigeon: "x".repeat(256) },
  ]) {
    const registered = one.controller.registerBroker({ ...broker(2), listeners: wrong }, NEWEST_FEATURE_LEVEL);
    await assert.rejects(registered, { reason: "INVALID_FIELD", message: /^listeners/ });
  }
});
