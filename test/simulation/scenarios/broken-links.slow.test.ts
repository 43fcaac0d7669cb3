import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterReport } from "../../../src/cli/doctor/ask-cluster.ts";
import { allowsRestart, criticalLines, isHealthy } from "../../../src/cli/status/critical-problems.ts";
import { missingInCluster } from "../../../src/cli/status/incomplete-replicas.ts";
import type { ClusterStatus } from "../../../src/client/index.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { cutOff } from "./cut-off.ts";
import { Scenario, type ScenarioClient, SECOND_MS } from "./scenario.ts";

const run = (script: Parameters<typeof Scenario.run>[0]): Promise<void> =>
  Scenario.run(script, { partitions: 3 }, { measures: true });

const kindsOf = ({ problems }: Pick<ClusterStatus, "problems">): string[] =>
  problems.flatMap(({ kind, severity }) => (severity === "critical" ? kind : []));
const downIn = ({ brokers }: { readonly brokers: readonly { nodeId: number; alive: boolean }[] }): number[] =>
  brokers.flatMap(({ nodeId, alive }) => (alive ? [] : nodeId));

/** Breaks the link between the controller and another broker. Returns that broker. */
async function breakLink(scenario: Scenario) {
  const { controller, brokers } = scenario;
  const other = brokers.find((broker) => broker !== controller);
  assert.ok(controller !== undefined && other !== undefined);
  const heal = cutOff(scenario, controller, [other]);
  await scenario.sleep(20 * SECOND_MS);
  return { other, heal, nodeIds: [controller.nodeId, other.nodeId].sort() };
}

/** Connects a client whose packets reach only one broker. */
async function connectOnlyTo(scenario: Scenario, broker: SimBroker, direct: boolean): Promise<ScenarioClient> {
  const client = await scenario.connect({ brokers: [broker.address], direct });
  const others = scenario.brokers.filter((other) => other !== broker).map(({ machine }) => machine.name);
  scenario.network.faults.partition([client.process.machine.name], others);
  return client;
}

test("a broken link is named as a link, no broker or partition counts as down, and the cluster is healthy again after it", () =>
  run(async (scenario, { quire, topic }) => {
    await scenario.until(async () => allowsRestart(await quire.status()));
    const { heal, nodeIds } = await breakLink(scenario);
    await Promise.all([0, 1, 2].map((partition) => topic.send(partition, { partition })));
    const status = await quire.status();
    assert.deepEqual(status.answeredBy, [1, 2, 3]);
    assert.deepEqual(status.brokenLinks, [{ nodeIds }]);
    assert.deepEqual([downIn(status), status.leaderlessPartitions, kindsOf(status)], [[], 0, ["LINK_BROKEN"]]);
    assert.deepEqual([isHealthy(status), allowsRestart(status)], [false, false]);
    assert.match(criticalLines(status).join("\n"), /^Critical: The link between brokers \d and \d is broken, although/);
    assert.doesNotMatch(missingInCluster(status).join("\n"), /down|No controller|without a leader/);
    const { findings, leaderless } = await clusterReport(quire, { peers: [] });
    assert.deepEqual(leaderless, []);
    assert.ok(findings.some(({ severity, summary }) => severity === "problem" && summary.startsWith("The link")));
    assert.doesNotMatch(JSON.stringify(findings), /recover|replace|Start /);
    heal();
    await scenario.until(async () => allowsRestart(await quire.status()));
    assert.ok(isHealthy(await quire.status()));
  }));

for (const direct of [true, false]) {
  test(`a client that reaches only one end of a broken link gets the truth (direct: ${direct})`, () =>
    run(async (scenario) => {
      const { other, nodeIds } = await breakLink(scenario);
      const { quire } = await connectOnlyTo(scenario, other, direct);
      const status = await quire.status();
      assert.equal(status.answeredBy.length, 2);
      assert.deepEqual(status.brokenLinks, [{ nodeIds }]);
      assert.deepEqual([downIn(status), status.leaderlessPartitions, kindsOf(status)], [[], 0, ["LINK_BROKEN"]]);
      assert.notEqual(status.controllerNodeId, 0);
    }));
}

test("the statistics and the description of a topic are true at the end of a broken link, whose own view is not", (t) =>
  run(async (scenario, first) => {
    const third = scenario.brokers.findLast((broker) => broker !== scenario.controller) ?? assert.fail();
    await first.quire.admin.drainBroker(third.nodeId);
    await scenario.sleep(3 * SECOND_MS);
    // The ends of the link keep their leaderships, as they do until they have judged it.
    for (const { routing } of scenario.brokers)
      t.mock.method(routing?.view ?? assert.fail(), "linkHealthOf", () => "intact");
    const { other } = await breakLink(scenario);
    const { quire, topic } = await connectOnlyTo(scenario, other, false);
    await scenario.until(async () => kindsOf(await quire.statistics().cluster()).length > 0);
    const own = await quire.cluster();
    assert.deepEqual([downIn(own).length, own.leaderlessPartitions > 0], [1, true]);
    const statistics = await quire.statistics().cluster();
    assert.deepEqual([downIn(statistics), kindsOf(statistics)], [[], ["LINK_BROKEN"]]);
    const [listed] = (await quire.statistics().topics()).items;
    assert.deepEqual([listed?.leaderlessPartitions, listed?.underReplicatedPartitions], [0, 3]);
    const partitions = await quire.statistics().partitions(topic.name);
    assert.equal(partitions.filter(({ incompleteNodeIds }) => incompleteNodeIds.length > 0).length, 3);
    const { partitionStates } = await topic.describe({ replicaStates: true });
    assert.ok(partitionStates.every(({ leader }) => leader !== undefined));
  }));

test("a broker that only the client reaches is cut off and not down, and without any link nothing has a leader", () =>
  run(async (scenario, { quire }) => {
    const [first, second] = scenario.brokers;
    assert.ok(first !== undefined && second !== undefined);
    cutOff(scenario, first);
    await scenario.sleep(10 * SECOND_MS);
    const status = await quire.status();
    assert.deepEqual([downIn(status), status.leaderlessPartitions, kindsOf(status)], [[], 0, ["LINK_BROKEN"]]);
    assert.match(criticalLines(status).join("\n"), /The links between broker 1 and brokers 2, 3 are broken/);
    assert.match(missingInCluster(status).join("\n"), /^Broker 1: 4 replicas incomplete \(not connected to the other/);
    cutOff(scenario, second);
    await scenario.sleep(10 * SECOND_MS);
    const halted = await quire.status();
    assert.deepEqual([downIn(halted), halted.leaderlessPartitions, halted.controllerNodeId], [[], 3, 0]);
    assert.doesNotMatch(JSON.stringify((await clusterReport(quire, { peers: [] })).findings), /recover|Start /);
  }));

test("a broker that hangs delays the status by a few seconds, and is down and not behind a broken link", () =>
  run(async (scenario, { quire }) => {
    await scenario.until(async () => allowsRestart(await quire.status()));
    for (const afterMs of [0, 10 * SECOND_MS]) {
      if (afterMs === 0) scenario.brokers[0]?.process?.pause();
      await scenario.sleep(afterMs);
      const beganMs = scenario.nowMs;
      const status = await quire.status();
      assert.ok(scenario.nowMs - beganMs < 6 * SECOND_MS, `took ${scenario.nowMs - beganMs} ms`);
      assert.deepEqual([downIn(status), status.brokenLinks, isHealthy(status)], [[1], [], false]);
    }
  }));

test("a link that is broken in one direction is named with the broker that cannot be reached", () =>
  run(async (scenario, { quire }) => {
    scenario.network.faults.breakLink("b1", "b2", { isOneWay: true });
    await scenario.sleep(15 * SECOND_MS);
    const summary = "The link between brokers 1 and 2 is broken in one direction: broker 1 cannot connect to broker 2";
    const status = await quire.status();
    assert.deepEqual(status.brokenLinks, [{ nodeIds: [1, 2], unreachableNodeId: 2 }]);
    assert.equal(status.problems[0]?.summary, summary);
    await scenario.until(async () => (await quire.statistics().cluster()).problems[0]?.summary === summary);
  }));

test("the status names a full disk, and allows no restart until the disk has room", () =>
  Scenario.run(
    async (scenario, { quire }) => {
      const { disk } = scenario.brokers[1] as SimBroker;
      const { capacityBytes } = disk;
      disk.capacityBytes -= disk.freeBytes - 512 * 1024;
      await scenario.until(async () => !isHealthy(await quire.status()));
      const status = await quire.status();
      assert.match(criticalLines(status).join("\n"), /^Critical: The disk of broker 2 /);
      assert.equal(allowsRestart(status), false);
      disk.capacityBytes = capacityBytes;
      await scenario.until(async () => allowsRestart(await quire.status()), 120 * SECOND_MS);
    },
    { partitions: 3 },
    { measures: true },
  ));

test("the problems are unknown while a broker that runs is too slow to report its own", () =>
  run(async (scenario, { quire }) => {
    await scenario.until(async () => allowsRestart(await quire.status()));
    await scenario.sleep(2 * SECOND_MS);
    const slow = scenario.brokers.findLast((broker) => broker !== scenario.controller) ?? assert.fail();
    for (const { machine } of scenario.brokers.filter((broker) => broker !== slow)) {
      scenario.network.faults.delay(slow.machine.name, machine.name, 600);
      scenario.network.faults.delay(machine.name, slow.machine.name, 600);
    }
    const status = await quire.status();
    assert.match(status.problemsUnknown ?? "", new RegExp(`^broker ${slow.nodeId} has not reported`));
    assert.equal(isHealthy(status), false);
  }));
