import assert from "node:assert/strict";
import type { Flow, FlowResult, Job, Topic, WorkOptions } from "../../../src/client/index.ts";
import { GROUP, Scenario, type ScenarioClient, SECOND_MS } from "./scenario.ts";

/**
 * Parents in the topic of the scenario, and their children in the topic `parts`. A child returns ten times its value.
 */
export class FlowStage {
  readonly scenario: Scenario;
  readonly client: ScenarioClient;
  readonly parts: Topic<number>;
  /** The value of each parent that has run, and the results of its children. A child without one has its state. */
  readonly runs: [number, unknown[]][] = [];
  /** The children with these values become dead letters. */
  readonly failing = new Set<number>();

  private constructor(scenario: Scenario, client: ScenarioClient) {
    this.scenario = scenario;
    this.client = client;
    this.parts = client.quire.topic("parts");
  }

  static async open(scenario: Scenario, client: ScenarioClient): Promise<FlowStage> {
    const stage = new FlowStage(scenario, client);
    await stage.parts.create({ partitions: 3, replicas: 3 });
    return stage;
  }

  static run(script: (stage: FlowStage, client: ScenarioClient) => Promise<void>): Promise<void> {
    return Scenario.run(async (scenario, client) => script(await FlowStage.open(scenario, client), client));
  }

  flow(
    value: number,
    children: readonly (number | (Partial<Flow> & { value: number }))[],
    options: Partial<Flow> = {},
  ): Flow {
    const all = children.map((child, at) => ({
      topic: this.parts,
      group: GROUP,
      partition: at % 3,
      ...(typeof child === "number" ? { value: child } : child),
    }));
    return { topic: this.client.topic, group: GROUP, value, children: all, ...options };
  }

  send(...args: Parameters<FlowStage["flow"]>): Promise<FlowResult> {
    return this.client.quire.sendFlow(this.flow(...args));
  }

  async workParents(options: WorkOptions = {}, group = GROUP): Promise<void> {
    const run = async (value: number, job: Job<number>): Promise<void> => {
      this.runs.push([value, (await job.children()).map(({ result, state }) => result ?? state)]);
    };
    await this.client.topic.work(group, run, options);
  }

  async workChildren(): Promise<void> {
    await this.parts.work(GROUP, (value, job) => (this.failing.has(value) ? job.deadLetter("broken") : 10 * value));
  }

  /** Waits for these runs since the last call, and checks that no others follow. */
  async expect(...runs: [number, unknown[]][]): Promise<void> {
    await this.scenario.until(() => this.runs.length >= runs.length);
    await this.scenario.sleep(2 * SECOND_MS);
    assert.deepEqual(this.runs.splice(0), runs);
  }

  async errorsOfDeadParents(count: number): Promise<(string | undefined)[]> {
    await this.scenario.until(async () => (await this.client.queue.describe()).totals.deadLettered >= count);
    return (await this.client.queue.jobs("dead")).map(({ error }) => error);
  }
}
