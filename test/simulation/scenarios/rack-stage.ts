import assert from "node:assert/strict";
import type { ConnectOptions, CreateTopicOptions, ReadOptions } from "../../../src/client/index.ts";
import type { Message } from "../../../src/core/consensus/types.ts";
import type { LocalReplica } from "../../../src/core/replica/replica.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { cutOff } from "./cut-off.ts";
import { FollowProgram } from "./follow-program.ts";
import { Scenario, type ScenarioClient, SECOND_MS } from "./scenario.ts";

export const rackOf = ({ nodeId }: SimBroker): string => `rack-${nodeId % 3}`;

/** Returns the bytes that a broker has read for consumers as a follower. */
export const followerBytes = ({ metrics }: SimBroker): number =>
  metrics.count("quire_rack_bytes_total", { traffic: "follower_reads", rack: "same" });

/** Three brokers in three racks, and one partition. The leader is not the controller, and `near` is neither. */
export class RackStage {
  readonly scenario: Scenario;
  readonly client: ScenarioClient;
  readonly controller: SimBroker;
  readonly leader: SimBroker;
  readonly near: SimBroker;
  /** The values that were sent, which equal their offsets. */
  readonly sent: number[] = [];

  private constructor(scenario: Scenario, client: ScenarioClient) {
    this.scenario = scenario;
    this.client = client;
    this.controller = scenario.controller ?? assert.fail();
    const others = scenario.brokers.filter((broker) => broker !== this.controller);
    [this.leader, this.near] = others as [SimBroker, SimBroker];
  }

  static run(script: (stage: RackStage) => Promise<void>, topic: CreateTopicOptions = {}): Promise<void> {
    const play = async (scenario: Scenario, client: ScenarioClient): Promise<void> => {
      const stage = new RackStage(scenario, client);
      await scenario.until(() => scenario.leader);
      // The first broker becomes the preferred leader, so that the balancer leaves it in place.
      const target = [stage.leader, stage.near, stage.controller].map(({ nodeId }) => nodeId);
      await client.quire.admin.startMoves([{ topic: client.topic.name, partition: 0, target }]);
      await scenario.until(() => scenario.leader === stage.leader);
      await scenario.sleep(SECOND_MS);
      await script(stage);
    };
    return Scenario.run(play, topic, { racks: 3, hasMetrics: true, listeners: ["kafka"] });
  }

  /** The bytes that `leader` has read for consumers in other racks. */
  get crossedBytes(): number {
    return this.leader.metrics.count("quire_rack_bytes_total", { traffic: "leader_reads", rack: "other" });
  }

  cutNearOffFrom(other: SimBroker): () => void {
    // All leaderships stay, as if no broker with all links had a replica.
    for (const { routing } of this.scenario.brokers) (routing ?? assert.fail()).view.linkHealthOf = () => "intact";
    return cutOff(this.scenario, this.near, [other]);
  }

  replicaOn({ routing, replicas }: SimBroker): LocalReplica {
    const partition = routing?.view.partition({ topic: this.client.topic.name, partition: 0 }) ?? assert.fail();
    return replicas?.get(partition.replicaSetId) ?? assert.fail();
  }

  async send(count = 1): Promise<void> {
    for (let left = count; left > 0; left--) {
      await this.client.topic.send(this.sent.length, { key: String(this.sent.length) });
      this.sent.push(this.sent.length);
    }
  }

  connectNear(options: Partial<ConnectOptions> = {}): Promise<ScenarioClient> {
    return this.scenario.connect({ rack: rackOf(this.near), ...options });
  }

  /** Starts a reader in the rack of `near`, and returns the list that gets its values. */
  async read(options: ReadOptions = { from: "earliest" }, onValue?: () => void): Promise<number[]> {
    const { topic } = await this.connectNear();
    const values: number[] = [];
    const readAll = async (): Promise<void> => {
      for await (const { value } of topic.read(options)) {
        values.push(value);
        onValue?.();
      }
    };
    readAll().catch((thrown: unknown) => this.scenario.world.fail(thrown));
    await this.scenario.sleep(100);
    return values;
  }

  /** Starts a reader and a Follow stream, and returns their values as long as both agree. */
  async readTwice(): Promise<() => readonly unknown[]> {
    const values = await this.read();
    const program = new FollowProgram(this.scenario, this.near, { rack: rackOf(this.near), start: { named: 1 } });
    return () => (values.length < program.values.length ? values : program.values);
  }

  /** Makes a broker's replica drop messages of one kind, until the returned function is called. */
  drop(kind: Message["kind"], broker: SimBroker): () => void {
    const replica = this.replicaOn(broker);
    const step = replica.step.bind(replica);
    replica.step = (event) => (event.kind === "message" && event.message.kind === kind ? undefined : step(event));
    return () => {
      replica.step = step;
    };
  }

  /** Sends a record, checks that the reader has each record once, and returns who has served the new one. */
  async sourceOfNext(values: () => readonly unknown[], withinMs = 5 * SECOND_MS): Promise<"follower" | "leader"> {
    const before = followerBytes(this.near);
    await this.send();
    await this.scenario.until(() => values().length >= this.sent.length, withinMs);
    assert.deepEqual(values(), this.sent);
    return followerBytes(this.near) > before ? "follower" : "leader";
  }

  async untilFollowerServes(values: () => readonly unknown[]): Promise<void> {
    while ((await this.sourceOfNext(values)) !== "follower") {
      assert.ok(this.sent.length < 100, "the reader returns to the follower");
      await this.scenario.sleep(2 * SECOND_MS);
    }
  }
}
