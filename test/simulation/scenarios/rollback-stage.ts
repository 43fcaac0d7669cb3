import assert from "node:assert/strict";
import { isComplete } from "../../../src/cli/status/incomplete-replicas.ts";
import type { Quire } from "../../../src/client/index.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { numbers, Scenario, SECOND_MS } from "./scenario.ts";

/** One log stays in the database, and the other one has files. */
const PADDING: Readonly<Record<string, string>> = { small: "", large: "x".repeat(3_000) };
export const TOPICS = Object.keys(PADDING);

/** Three brokers with a small and a large topic, whose records are numbered. Broker 2 gets the damage. */
export class RollbackStage {
  readonly scenario: Scenario;
  quire: Quire;
  readonly witness: SimBroker;
  readonly victim: SimBroker;
  readonly absent: SimBroker;
  /** The number of acknowledged records in each topic. */
  sent = 0;

  private constructor(scenario: Scenario, quire: Quire) {
    this.scenario = scenario;
    this.quire = quire;
    [this.witness, this.victim, this.absent] = scenario.brokers as [SimBroker, SimBroker, SimBroker];
  }

  static run(
    script: (stage: RollbackStage) => Promise<void>,
    seed = 1,
    more: { foundingLevel?: number } = {},
  ): Promise<void> {
    const choices = { seed, journalBytesMax: 1_024, smallLogBytesMax: 8_192, measures: true, mayRefuseFolder: true };
    return Scenario.run(
      async (scenario, { quire }) => {
        for (const name of TOPICS) await quire.topic(name).create({ partitions: 1, replicas: 3 });
        await script(new RollbackStage(scenario, quire));
      },
      {},
      { ...choices, ...more },
    );
  }

  /** Sends the next records to both topics, and waits for the stamps that follow them. */
  async send(count: number): Promise<void> {
    for (const id of numbers(count).map((at) => this.sent + at))
      for (const name of TOPICS) await this.quire.topic(name).send({ id, padding: PADDING[name] });
    this.sent += count;
    await this.scenario.sleep(2.5 * SECOND_MS);
  }

  async stop(...brokers: readonly SimBroker[]): Promise<void> {
    for (const broker of brokers) {
      broker.stop();
      await this.scenario.until(() => !broker.isRunning);
    }
  }

  async untilComplete(): Promise<void> {
    await this.scenario.until(() => this.quire.cluster().then(isComplete, () => false));
  }

  async ids(topic: string): Promise<number[]> {
    const ids: number[] = [];
    for await (const { value } of this.quire.topic<{ id: number }>(topic).read({ from: "earliest", to: "latest" }))
      ids.push(value.id);
    return ids;
  }

  /** Asserts that each broker returns these records when it leads. */
  async assertOnAllReplicas(expected: readonly number[], topics = TOPICS): Promise<void> {
    for (const { nodeId } of this.scenario.brokers) {
      for (const topic of topics) {
        await this.quire.topic(topic).transferLeader(0, nodeId);
        assert.deepEqual(await this.ids(topic), expected, `${topic} on broker ${nodeId}`);
      }
    }
  }

  async losses(): Promise<{ summary: string; remedy: string; severity: string }[]> {
    await this.scenario.sleep(10 * SECOND_MS);
    return (await this.quire.statistics().cluster()).problems.filter(({ kind }) => kind === "RECORDS_LOST");
  }
}
