import assert from "node:assert/strict";
import { test } from "node:test";
import { NEWEST_FEATURE_LEVEL } from "../../../../src/base/feature-level.ts";
import { METADATA_REPLICA_SET } from "../../../../src/base/ids.ts";
import { silentLogger } from "../../../../src/base/ports.ts";
import { Registration } from "../../../../src/core/cluster/formation/registration.ts";
import type { BrokerInfo, ClusterView } from "../../../../src/core/cluster/view.ts";
import { broker, founding, node } from "../examples.ts";
import { clusterOfThree } from "../fake-cluster.ts";
import { ManualClock } from "../manual-clock.ts";

test("a broker registers a new address, also after failures, and then sets no timer", async () => {
  const cluster = await clusterOfThree(founding(1, 2, 3));
  const [one, two] = [cluster.brokers.get(node(1)), cluster.brokers.get(node(2))];
  assert.ok(one && two);
  const triesMs: number[] = [];
  const beganMs = cluster.clock.monotonicMs();
  const registration = new Registration({
    self: { ...broker(2), address: "moved:9701" },
    view: two.view,
    register: async (info) => {
      triesMs.push(cluster.clock.monotonicMs() - beganMs);
      if (triesMs.length <= 3) throw new Error("no controller");
      return await one.controller.registerBroker(info, NEWEST_FEATURE_LEVEL);
    },
    registerElsewhere: () => assert.fail("this broker knows a controller"),
    onRemoved: () => assert.fail("this broker was not removed"),
    clock: cluster.clock,
    logger: silentLogger,
  });
  await cluster.clock.until(() => one.view.broker(node(2))?.address === "moved:9701");
  await cluster.clock.advance(60_000);
  assert.deepEqual(triesMs, [0, 200, 600, 1_400]);
  assert.equal(cluster.clock.timers, 0);
  assert.equal(one.view.broker(node(2))?.incarnation, "disk-2");
  assert.equal(cluster.set(METADATA_REPLICA_SET).configuration.voters.length, 3);
  registration.stop();
});

test("a broker without a controller registers through another broker until its metadata is current", async () => {
  const clock = new ManualClock();
  const [registered, watchers] = [[] as string[], new Set<() => void>()];
  const view = {
    ready: false,
    broker: () => broker(2),
    watch: (changed: () => void) => {
      watchers.add(changed);
      return () => watchers.delete(changed);
    },
  };
  const self = { ...broker(2), peerAddress: "moved:9801" };
  const registration = new Registration({
    self,
    view: view as unknown as ClusterView,
    register: () => assert.fail("this broker knows no controller"),
    registerElsewhere: async ({ peerAddress }) => {
      registered.push(peerAddress);
      if (registered.length === 1) throw new Error("that one is gone, too");
    },
    onRemoved: () => assert.fail("this broker was not removed"),
    clock,
    logger: silentLogger,
  });
  await clock.advance(2_999);
  assert.deepEqual(registered, [], "a normal start takes less time");
  await clock.advance(3_001);
  assert.deepEqual(registered, ["moved:9801", "moved:9801"]);
  Object.assign(view, { ready: true, controller: node(1), broker: () => self });
  for (const changed of watchers) changed();
  assert.equal(clock.timers, 0);
  registration.stop();
});

test("the Kafka address of a broker is stored, and removed when the broker has none", async () => {
  const cluster = await clusterOfThree({ ...founding(1, 2, 3), featureLevel: NEWEST_FEATURE_LEVEL });
  const [one, two] = [cluster.brokers.get(node(1)), cluster.brokers.get(node(2))];
  assert.ok(one && two);
  const registrationOf = (self: BrokerInfo): Registration =>
    new Registration({
      self,
      view: two.view,
      register: (info) => one.controller.registerBroker(info, NEWEST_FEATURE_LEVEL),
      registerElsewhere: () => assert.fail("this broker knows a controller"),
      onRemoved: () => assert.fail("this broker was not removed"),
      clock: cluster.clock,
      logger: silentLogger,
    });
  const withKafka = registrationOf({ ...broker(2), address: "moved:9701", listeners: { kafka: "moved:9092" } });
  await cluster.clock.until(() => one.view.broker(node(2))?.address === "moved:9701");
  await cluster.clock.until(() => two.view.broker(node(2))?.listeners?.["kafka"] === "moved:9092");
  withKafka.stop();

  const without = registrationOf({ ...broker(2), address: "moved:9701" });
  await cluster.clock.until(() => one.view.broker(node(2))?.listeners?.["kafka"] === undefined);
  without.stop();
});

test("the machine of a broker is stored, and removed when the broker has none", async () => {
  const cluster = await clusterOfThree({ ...founding(1, 2, 3), featureLevel: NEWEST_FEATURE_LEVEL });
  const one = cluster.brokers.get(node(1));
  assert.ok(one);
  const register = (info: BrokerInfo) => one.controller.registerBroker(info, NEWEST_FEATURE_LEVEL);
  const self = { ...broker(1), machine: "big" };

  const unused = {
    registerElsewhere: () => assert.fail("this broker knows a controller"),
    onRemoved: () => assert.fail("this broker was not removed"),
  };
  const registration = new Registration({
    ...unused,
    self,
    view: one.view,
    register,
    clock: cluster.clock,
    logger: silentLogger,
  });
  await cluster.clock.until(() => one.view.broker(node(1))?.machine === "big");
  registration.stop();
  await register(broker(1));
  assert.equal(one.view.broker(node(1))?.machine, undefined);
});
