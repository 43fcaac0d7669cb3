import assert from "node:assert/strict";
import { test } from "node:test";
import { KafkaCluster } from "../../../src/protocols/kafka/tools/wire-client/kafka-cluster.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { cutOff } from "./cut-off.ts";
import { numbers, Scenario, SECOND_MS } from "./scenario.ts";

const leads = ({ replicas }: SimBroker): number => [...(replicas?.all() ?? [])].filter(({ serving }) => serving).length;
const viewOf = ({ routing }: SimBroker) => routing?.view ?? assert.fail("the broker runs");
const healthOf = (broker: SimBroker): string => viewOf(broker).linkHealthOf(viewOf(broker).self);
const termsOf = ({ brokers }: Scenario): number[][] =>
  brokers.map(({ replicas }) => [...(replicas?.all() ?? [])].map(({ term }) => term));

for (const isOneWay of [false, true]) {
  test(`the ends of a broken link hand over everything, stay ready, and lead again after it (one way: ${isOneWay})`, () =>
    Scenario.run(
      async (scenario, { topic }) => {
        const { brokers, network, controller = assert.fail() } = scenario;
        const [end, hub] = brokers.filter((broker) => broker !== controller) as [SimBroker, SimBroker];
        await scenario.until(() => brokers.every((broker) => leads(broker) > 0));
        const mend = network.faults.breakLink(controller.machine.name, end.machine.name, { isOneWay });
        await scenario.until(() => leads(hub) === 4, (isOneWay ? 10 : 3) * SECOND_MS);
        await assert.rejects(topic.transferLeader(0, end.nodeId), /its link to another broker is broken/);
        const terms = termsOf(scenario);
        await scenario.sleep(60 * SECOND_MS);
        assert.deepEqual(termsOf(scenario), terms, "nothing moves back and forth");
        assert.ok(brokers.every((broker) => viewOf(broker).controller === hub.nodeId && !viewOf(broker).isStranded));
        mend();
        await scenario.until(() => brokers.every((broker) => leads(broker) > 0));
      },
      { partitions: 3 },
    ));
}

test("a drained broker leads while the link between the other two is broken, also if one of them is drained", () =>
  Scenario.run(
    async (scenario, { quire }) => {
      const [drainedEnd, end, hub] = scenario.brokers as [SimBroker, SimBroker, SimBroker];
      for (const { nodeId } of [drainedEnd, hub]) await quire.admin.drainBroker(nodeId);
      await scenario.until(() => leads(end) === 4);
      const mend = cutOff(scenario, drainedEnd, [end]);
      await scenario.until(() => leads(hub) === 4);
      const terms = termsOf(scenario);
      await scenario.sleep(60 * SECOND_MS);
      assert.deepEqual(termsOf(scenario), terms, "nothing moves back and forth");
      mend();
      await scenario.until(() => leads(end) === 4);
    },
    { partitions: 3 },
  ));

test("a link that fails again and again moves the leaderships only at first", () =>
  Scenario.run(
    async (scenario) => {
      const [one, other] = scenario.brokers as [SimBroker, SimBroker];
      const flap = async (times: number): Promise<void> => {
        for (const _ of numbers(times)) {
          const mend = cutOff(scenario, one, [other]);
          await scenario.sleep(4 * SECOND_MS);
          mend();
          await scenario.sleep(16 * SECOND_MS);
        }
      };
      await flap(2);
      const terms = termsOf(scenario);
      await flap(4);
      assert.deepEqual(termsOf(scenario), terms);
      await scenario.until(() => leads(one) > 0 && leads(other) > 0);
    },
    { partitions: 3 },
  ));

test("the end of a broken link may lead at once when the other end dies", () =>
  Scenario.run(async (scenario) => {
    const [one, other] = scenario.brokers as [SimBroker, SimBroker];
    cutOff(scenario, one, [other]);
    await scenario.until(() => healthOf(one) === "partial");
    other.process?.die();
    await scenario.until(() => healthOf(one) === "intact", SECOND_MS);
  }));

test("a consumer group leaves a coordinator that another broker does not reach", () =>
  Scenario.run(async (scenario, { topic }) => {
    let handled = 0;
    const consumer = await topic.consume("readers", () => void handled++);
    const coordinatorOf = ({ routing }: SimBroker): number | undefined => routing?.groups.group("readers")?.coordinator;
    await scenario.until(() => scenario.brokers.every(coordinatorOf));
    const former = scenario.brokers.find((broker) => coordinatorOf(broker) === broker.nodeId) ?? assert.fail();
    const [end, hub] = scenario.brokers.filter((broker) => broker !== former) as [SimBroker, SimBroker];
    cutOff(scenario, former, [end]);
    await scenario.until(() => coordinatorOf(end) === hub.nodeId, 5 * SECOND_MS);
    await topic.send(1);
    await scenario.until(() => handled === 1, 3 * SECOND_MS);
    await consumer.close();
  }));

test("a broker that dies, freezes or returns makes no link count as broken", () =>
  Scenario.run(async (scenario) => {
    const [victim, ...others] = scenario.brokers as [SimBroker, ...SimBroker[]];
    const staysIntact = async (): Promise<void> => {
      for (const _ of numbers(80)) {
        await scenario.sleep(100);
        assert.deepEqual(others.map(healthOf), ["intact", "intact"]);
      }
    };
    for (const how of ["kill", "power"] as const) {
      victim.process?.die(how);
      await staysIntact();
      victim.start();
      await staysIntact();
    }
    victim.process?.pause();
    await staysIntact();
  }));

test("a broker that loses several links is avoided, and the other ends keep their leaderships", () =>
  Scenario.run(
    async (scenario) => {
      const [first, second, third] = scenario.brokers as [SimBroker, SimBroker, SimBroker];
      const fourth = scenario.join(4, { through: 1 });
      await scenario.until(() => fourth.routing?.view.ready && scenario.brokers.every((broker) => leads(broker) > 0));
      await scenario.sleep(10 * SECOND_MS);
      const terms = termsOf(scenario);
      cutOff(scenario, fourth, [first, second]);
      await scenario.sleep(20 * SECOND_MS);
      assert.deepEqual([first, second, third, fourth].map(healthOf), ["intact", "intact", "intact", "isolated"]);
      assert.deepEqual([viewOf(fourth).isStranded, termsOf(scenario)], [true, terms]);
    },
    { partitions: 3 },
  ));

test("a broker that has long been cut off refers Kafka clients to other brokers", () =>
  Scenario.run(
    async (scenario, { topic, process }) => {
      await scenario.until(() => scenario.leader);
      const broker = scenario.leader ?? assert.fail();
      const address = `${broker.machine.name}:9092`;
      const { connectSocket } = scenario.network.portsOf(process);
      cutOff(scenario, broker);
      await scenario.sleep(12 * SECOND_MS);
      const access = { brokers: [address], tls: undefined, login: undefined, clientId: "test", timeoutMs: SECOND_MS };
      const cluster = new KafkaCluster({ ...access, clock: process.clock, connectSocket });
      await cluster.refresh();
      assert.notEqual(cluster.leaderOf({ topic: topic.name, partition: 0 }), address);
      cluster.close();
    },
    {},
    { listeners: ["kafka"] },
  ));
