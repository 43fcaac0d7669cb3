import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeId } from "../../../src/base/ids.ts";
import { KIB, MIB } from "../../../src/base/limits.ts";
import type { CreateTopicOptions } from "../../../src/client/index.ts";
import { newestMetadata } from "../run/operations/unfinished-operations.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { cutOff } from "./cut-off.ts";
import { assertBetween, numbers, Scenario, type ScenarioClient, SECOND_MS } from "./scenario.ts";

const DELAY_MS = 20 * SECOND_MS;
const FLAGS = { "balance-rebuild-after-ms": `${DELAY_MS}`, "balance-new-brokers": "false" };

/** A cluster whose topic is on the three founders. `lost` is a founder that is not the controller. */
class Stage {
  readonly scenario: Scenario;
  readonly client: ScenarioClient;
  readonly all: SimBroker[];
  readonly lost: SimBroker;

  constructor(scenario: Scenario, client: ScenarioClient) {
    this.scenario = scenario;
    this.client = client;
    this.all = [...scenario.brokers];
    this.lost = scenario.brokers.findLast((broker) => broker !== scenario.controller) as SimBroker;
  }

  async join(flags: Record<string, string> = {}): Promise<SimBroker> {
    const through = this.scenario.brokers.find(({ isRunning }) => isRunning)?.nodeId ?? 1;
    const broker = this.scenario.join(this.all.length + 1, { through, flags });
    this.all.push(broker);
    await this.scenario.sleep(3 * SECOND_MS);
    return broker;
  }

  get metadata() {
    return newestMetadata(this.all) ?? assert.fail("no broker runs");
  }

  partitions(topic = "jobs") {
    return this.metadata.topics.all.get(topic)?.assignments ?? [];
  }

  replicasOn({ nodeId }: SimBroker, topic = "jobs"): number {
    return this.partitions(topic).filter(({ replicas }) => replicas.some((one) => one.nodeId === nodeId)).length;
  }

  get moves(): number {
    return this.metadata.topics.moving.size;
  }

  get isUntouched(): boolean {
    return this.moves === 0 && this.replicasOn(this.lost) === this.partitions().length;
  }

  rebuilt(): Promise<void> {
    return this.scenario.until(() => this.replicasOn(this.lost) === 0 && this.moves === 0, 10 * DELAY_MS);
  }

  /** Waits for a problem about a rebuild whose text matches. */
  async problem(text: RegExp): Promise<void> {
    let texts = "";
    const isShown = async (): Promise<boolean> => {
      const { problems } = await this.client.quire.statistics().cluster();
      texts = problems.map(({ kind, summary, remedy }) => `${kind}: ${summary}. ${remedy}`).join("\n");
      return text.test(texts);
    };
    await this.scenario.until(isShown, DELAY_MS / 2).catch(() => assert.match(texts, text));
  }

  /** Fills the topic, loses the broker, and returns when its throttled rebuild has begun. */
  async beginSlowRebuild(): Promise<void> {
    const topic = this.client.quire.topic<string>("jobs");
    await Promise.all(this.partitions().map(({ partition }) => topic.send("x".repeat(128 * KIB), { partition })));
    await this.client.quire.admin.throttleMoves(64 * KIB);
    this.lost.machine.losePower();
    await this.scenario.until(() => this.partitions().some(({ move }) => move?.joining.length));
  }
}

const run = (
  script: (stage: Stage) => Promise<void>,
  topic: CreateTopicOptions = {},
  choices: Parameters<typeof Scenario.run>[2] = {},
): Promise<void> =>
  Scenario.run((scenario, client) => script(new Stage(scenario, client)), topic, {
    ...choices,
    flags: { ...FLAGS, ...choices.flags },
  });

test("a lost broker is rebuilt after the set time, stays a member, and gets a share when it returns", () =>
  run(
    async (stage) => {
      const { scenario, client, lost } = stage;
      const spare = await stage.join();
      await client.topic.sendAll(numbers(40));
      const lostMs = scenario.nowMs;
      lost.machine.losePower();
      await stage.problem(/BROKER_ABSENT: The rebuild of the replicas of broker \d begins in \d+ s, unless/);
      const { metrics } = scenario.controller as SimBroker;
      const broker = String(lost.nodeId);
      assert.deepEqual(metrics.read("quire_rebuild_phase"), [{ value: 1, labels: { broker, phase: "waiting" } }]);
      assertBetween(metrics.read("quire_rebuild_wait_seconds")[0]?.value ?? 0, 10, 20);
      await scenario.until(() => !stage.isUntouched);
      assertBetween(scenario.nowMs - lostMs, DELAY_MS, DELAY_MS + 5 * SECOND_MS);
      await stage.rebuilt();
      await stage.problem(/No replica depends on broker \d any more/);
      assert.equal(stage.replicasOn(spare), 8);
      assert.equal((await client.quire.admin.broker(lost.nodeId)).state, "active");
      const log = scenario.world.trace.lines().filter((line) => /info: .*(replicas of|depends on) broker/.test(line));
      assert.deepEqual(
        log.map((line) => /begins in|being rebuilt|any more/.exec(line)?.[0]),
        ["begins in", "being rebuilt", "any more"],
      );

      // Both the topic and the metadata survive the loss of a second founder.
      const second = scenario.brokers.find((other) => other !== lost) as SimBroker;
      second.machine.losePower();
      await client.quire.topic("later").create({ replicas: 2 });
      const values: number[] = [];
      for await (const { value } of client.topic.read({ from: "earliest", to: "latest" })) values.push(value);
      assert.deepEqual(new Set(values), new Set(numbers(40)));
      second.start();
      lost.start();
      await scenario.until(() => stage.replicasOn(lost) > 0);
    },
    { partitions: 8 },
    { hasMetrics: true, linesMax: 1_000_000, flags: { "balance-new-brokers": "true", "balance-delay-ms": "40s" } },
  ));

test("without the setting, nothing is rebuilt", () =>
  Scenario.run(async (scenario, client) => {
    const stage = new Stage(scenario, client);
    await stage.join();
    stage.lost.machine.losePower();
    await scenario.sleep(2 * DELAY_MS);
    assert.deepEqual([stage.isUntouched, stage.metadata.rebuilds.save()], [true, {}]);
  }));

test("a broker that the controller cannot reach is not rebuilt while another reaches it, and its time begins when it dies", () =>
  run(async (stage) => {
    const { scenario, lost } = stage;
    await stage.join();
    // With a single broken link, the controller would hand its role to a voter that reaches the broker.
    const otherVoters = scenario.brokers.filter((broker) => broker !== lost);
    cutOff(scenario, lost, otherVoters);
    await scenario.sleep(2 * DELAY_MS);
    await stage.problem(/BROKER_ABSENT: .* waits, because broker \d still reaches it/);
    lost.machine.losePower();
    await scenario.sleep(DELAY_MS - SECOND_MS);
    assert.ok(stage.isUntouched);
    await stage.rebuilt();
  }));

test("restarts of all other brokers neither hasten a rebuild nor put it off forever", () =>
  run(async (stage) => {
    const { scenario, lost } = stage;
    const spare = await stage.join();
    const lostMs = scenario.nowMs;
    lost.machine.losePower();
    for (let round = 0; ; round++) {
      assert.ok(round < 8, "the rebuild begins although no broker runs for the whole delay");
      await scenario.sleep(DELAY_MS / 3);
      if (!stage.isUntouched) break;
      for (const broker of [...scenario.brokers.filter((other) => other !== lost), spare]) {
        broker.process?.die();
        broker.start();
      }
    }
    assert.ok(scenario.nowMs - lostMs >= DELAY_MS);
    await stage.rebuilt();
  }));

test("an outage of the whole cluster does not count as the absence of the broker that starts last", () =>
  run(async (stage) => {
    const { scenario, lost } = stage;
    await stage.join();
    lost.machine.losePower();
    await scenario.sleep(DELAY_MS / 4);
    for (const { machine } of stage.all) machine.losePower();
    await scenario.sleep(10 * DELAY_MS);
    for (const broker of stage.all) if (broker !== lost) broker.start();
    await scenario.sleep(DELAY_MS / 2);
    assert.ok(stage.isUntouched);
    await stage.rebuilt();
  }));

test("nothing moves while several machines are down, and the brokers of one machine count as one", () =>
  run(async (stage) => {
    const { scenario, lost } = stage;
    const [spare, other] = [await stage.join(), await stage.join()];
    const neighbour = await stage.join({ machine: `broker-${lost.nodeId}` });
    for (const { machine } of [lost, neighbour, other]) machine.losePower();
    await scenario.sleep(3 * DELAY_MS);
    await stage.problem(/REBUILD_BLOCKED: .* several machines are down: the controller does not reach broker 5 either/);
    other.start();
    await scenario.sleep(DELAY_MS / 2);
    assert.ok(stage.isUntouched);
    await stage.rebuilt();
    assert.equal(stage.replicasOn(spare) + stage.replicasOn(other), 1);
  }));

test("a second failure pauses the moves that have not begun to copy", () =>
  run(
    async (stage) => {
      const { scenario, client } = stage;
      await stage.join();
      // A broker on a machine that has all partitions gets none.
      const other = await stage.join({ machine: `broker-${scenario.controller?.nodeId}` });
      await stage.beginSlowRebuild();
      other.process?.die();
      await scenario.until(async () => !(await client.quire.admin.broker(other.nodeId)).alive);
      await client.quire.admin.throttleMoves(0);
      await scenario.sleep(2 * DELAY_MS);
      assert.equal(stage.replicasOn(stage.lost), 4);
      assert.match((await client.quire.admin.moves()).totals.obstacles.join(), /pauses while several machines/);
      other.start();
      await stage.rebuilt();
    },
    { partitions: 12 },
  ));

test("a copy keeps its receiver through short stalls of that disk, and gets another one after two minutes", () =>
  run(async (stage) => {
    const { scenario, client } = stage;
    const spares = [await stage.join(), await stage.join()];
    await client.quire.topic<string>("jobs").sendAll(numbers(16).map(() => "x".repeat(512 * KIB)));
    await stage.beginSlowRebuild();
    const joining = () => stage.partitions()[0]?.move?.joining[0];
    const first = joining();
    const receiver = spares.find(({ nodeId }) => nodeId === first?.nodeId) as SimBroker;
    const isSick = (): boolean => scenario.controller?.routing?.view.diskHealthOf(receiver.nodeId as NodeId) === "hung";
    // Together, the stalls last longer than two minutes.
    for (let stall = 0; stall < 2; stall++) {
      receiver.disk.hang(60 * SECOND_MS);
      await scenario.until(isSick);
      await scenario.until(() => !isSick(), 120 * SECOND_MS);
      await scenario.sleep(2 * SECOND_MS);
      assert.deepEqual(joining(), first);
    }
    receiver.disk.hang(300 * SECOND_MS);
    await scenario.until(isSick);
    const sickMs = scenario.nowMs;
    await scenario.until(() => joining()?.nodeId !== receiver.nodeId, 300 * SECOND_MS);
    assertBetween(scenario.nowMs - sickMs, 119 * SECOND_MS, 130 * SECOND_MS);
    await client.quire.admin.throttleMoves(0);
    await stage.rebuilt();
    assert.equal(stage.replicasOn(receiver), 0);
  }));

test("a broker that returns during its rebuild keeps the replicas that have not moved", () =>
  run(
    async (stage) => {
      await stage.join();
      await stage.beginSlowRebuild();
      stage.lost.start();
      await stage.scenario.until(() => stage.moves === 0, DELAY_MS / 2);
      assert.ok(stage.replicasOn(stage.lost) >= 4);
      await stage.scenario.until(() => stage.metadata.rebuilds.absences.length === 0);
    },
    { partitions: 12 },
  ));

test("a cancelled rebuild stays cancelled until the broker is drained and resumed", () =>
  run(
    async (stage) => {
      const { scenario, client, lost } = stage;
      await stage.join();
      await stage.beginSlowRebuild();
      await client.quire.admin.cancelMoves("all");
      await client.quire.admin.throttleMoves(0);
      await scenario.sleep(2 * DELAY_MS);
      await stage.problem(/BROKER_ABSENT: .* because an operator has cancelled the moves/);
      const kept = stage.replicasOn(lost);
      assert.ok(kept >= 4);
      await client.quire.admin.drainBroker(lost.nodeId);
      await scenario.sleep(2 * DELAY_MS);
      await stage.problem(/BROKER_ABSENT: .* because it is drained/);
      await client.quire.admin.resumeBroker(lost.nodeId);
      await scenario.sleep(DELAY_MS - SECOND_MS);
      assert.deepEqual([stage.replicasOn(lost), stage.moves], [kept, 0]);
      await stage.rebuilt();
    },
    { partitions: 12 },
  ));

test("a rebuild waits for a machine in the right rack, and for room on its disk", () =>
  run(
    async (stage) => {
      const { scenario, client, lost } = stage;
      await client.quire.topic<string>("jobs").send("x".repeat(512 * KIB));
      lost.machine.losePower();
      await stage.problem(/begins in .* will be incomplete, because there is no spare machine for 1 partition/);
      await scenario.sleep(DELAY_MS);
      await stage.problem(/REBUILD_BLOCKED: .* there is no spare machine for 1 partition\. Start the broker, or add/);
      await stage.join({ rack: `rack-${(lost.nodeId + 1) % 3}` });
      await stage.problem(/REBUILD_BLOCKED: .* 1 partition would be in fewer racks/);
      assert.ok(stage.metadata.brokers.voters.some((nodeId) => nodeId === lost.nodeId));
      const joining = stage.join({ rack: `rack-${lost.nodeId % 3}` });
      const { disk } = stage.all.at(-1) as SimBroker;
      disk.capacityBytes = 1.5 * MIB;
      await joining;
      await stage.problem(/REBUILD_BLOCKED: .* no healthy disk has room for 1 partition/);
      assert.ok(stage.isUntouched);
      disk.capacityBytes = 64 * MIB;
      await stage.rebuilt();
    },
    {},
    { racks: 3 },
  ));

test("partitions without a quorum and partitions placed by hand stay, and the others are rebuilt", () =>
  run(async (stage) => {
    const { scenario, client, lost } = stage;
    await client.quire.topic("strict").create({ replicas: 3, writeQuorum: 3 });
    await client.quire.topic("placed").create({ replicas: 3 });
    await client.quire.admin.startMoves([{ topic: "placed", partition: 0, target: [1, 2, 3] }], { pin: true });
    await stage.join();
    lost.machine.losePower();
    await stage.rebuilt();
    await scenario.sleep(DELAY_MS / 4);
    await stage.problem(/REBUILD_BLOCKED: .* 1 partition is placed by hand, and 1 partition has no quorum without it/);
    assert.deepEqual([stage.replicasOn(lost, "strict"), stage.replicasOn(lost, "placed")], [1, 1]);
  }));
