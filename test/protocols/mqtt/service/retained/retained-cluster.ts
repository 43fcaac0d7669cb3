import assert from "node:assert/strict";
import { ownCall } from "../../../../../src/base/call-context.ts";
import { type CreateTopicOptions, type Quire, text } from "../../../../../src/client/index.ts";
import { findState } from "../../../../../src/core/broker/partition/partition-state.ts";
import type { Replica } from "../../../../../src/core/replica/replica-ports.ts";
import type { StoredMessage } from "../../../../../src/protocols/mqtt/model/message.ts";
import { newSources } from "../../../../../src/protocols/mqtt/service/mappings/new-sources.ts";
import type { Source } from "../../../../../src/protocols/mqtt/service/mappings-port.ts";
import type { MqttParts } from "../../../../../src/protocols/mqtt/service/mqtt-parts.ts";
import type { MqttRouting } from "../../../../../src/protocols/mqtt/service/mqtt-routing.ts";
import type { Retained } from "../../../../../src/protocols/mqtt/service/retained/retained.ts";
import { mqttOf } from "../../../../../src/protocols/mqtt/state/mappings/mqtt-mappings.ts";
import { RetainedState } from "../../../../../src/protocols/mqtt/state/retained/retained-state.ts";
import { listOffsets } from "../../../../../src/server/routing/list-offsets.ts";
import type { SimBroker } from "../../../../simulation/run/sim-broker.ts";
import { Scenario } from "../../../../simulation/scenarios/scenario.ts";

export const RETAIN = { "mqtt-retain": "true" };
export const textsOf = (messages: readonly StoredMessage[]): string[] =>
  messages.map(({ name, payload }) => `${name}=${payload}`);

const call = ownCall(() => 20_000);

/** Three simulated brokers with the default topic. A message is written as `name=payload`. */
export class RetainedCluster {
  readonly scenario: Scenario;
  readonly quire: Quire;

  private constructor(scenario: Scenario, quire: Quire) {
    this.scenario = scenario;
    this.quire = quire;
  }

  static run(script: (cluster: RetainedCluster) => Promise<void>, topic: CreateTopicOptions = {}): Promise<void> {
    const begin = async (scenario: Scenario, { quire }: { readonly quire: Quire }): Promise<void> => {
      await quire.topic("mqtt").create({ partitions: 1, ...topic });
      for (const { routing } of scenario.brokers) await routing?.mqtt.mappings.prepare();
      await script(new RetainedCluster(scenario, quire));
    };
    return Scenario.run(begin);
  }

  get routing(): MqttRouting<MqttParts> {
    return (
      this.scenario.brokers.find(({ routing }) => routing?.view.ready)?.routing ?? assert.fail("a broker is ready")
    );
  }

  get retained(): Retained {
    return this.routing.mqtt.retained;
  }

  source(topic = "mqtt"): Source {
    return (
      this.routing.mqtt.mappings.sources().find((source) => source.topic === topic) ??
      assert.fail(`${topic} is a source`)
    );
  }

  replicas(topic = "mqtt"): Replica[] {
    return this.scenario.brokers.flatMap(({ replicas }) => replicas?.get(this.source(topic).id) ?? []);
  }

  leader(topic = "mqtt"): SimBroker {
    return (
      this.scenario.brokers.find(({ replicas }) => replicas?.get(this.source(topic).id)?.serving) ??
      assert.fail(`${topic} has a leader`)
    );
  }

  states(topic = "mqtt"): RetainedState[] {
    return this.replicas(topic).flatMap((replica) => findState(replica, RetainedState) ?? []);
  }

  /** Returns the most rows that a replica of the first partition has, including those of deletions. */
  rows(topic = "mqtt"): number {
    return Math.max(0, ...this.states(topic).map(({ table }) => table.size));
  }

  async send(
    messages: readonly string[],
    { topic = "mqtt", ...options }: { topic?: string; headers?: Record<string, string>; partition?: number } = {},
  ): Promise<void> {
    const to = this.quire.topic(topic, { serializer: text });
    await Promise.all(
      messages
        .map((each) => each.split("="))
        .map(([key = "", value = ""]) => to.send(value, { key, headers: RETAIN, ...options })),
    );
  }

  /** Returns the sorted messages that a new subscription gets. */
  async subscribe(filter = "#"): Promise<string[]> {
    const { routing } = this;
    const texts: string[] = [];
    await routing.mqtt.mappings.catchUp();
    // The newest topic comes first, so a message that moves there is easiest to miss.
    for (const source of routing.mqtt.mappings.sourcesOf(filter).toReversed()) {
      const [end] = await listOffsets(routing, [{ ...source, position: { kind: "latest" } }], call);
      if (end === undefined || end instanceof Error) throw end;
      for (let after: string | undefined = ""; after !== undefined;) {
        const { messages, next } = await routing.mqtt.retained.page({
          source,
          filter,
          before: end.offset,
          after,
          countMax: 500,
        });
        texts.push(...textsOf(messages));
        after = next;
      }
    }
    return texts.sort();
  }

  /** Replaces the mappings, and does not wait for the move. */
  async map(topics: Record<string, string>): Promise<void> {
    const { routing } = this;
    await routing.mqtt.mappings.catchUp();
    const mappings = Object.entries(topics).map(([filter, topic]) => ({ filter, topic, partitions: 0 }));
    const change = {
      expectedVersion: mqttOf(routing.view).version,
      mappings,
      defaultPartitions: 0,
      added: await newSources(routing, Object.values(topics), call),
    };
    await routing.mqtt.controllerCalls.change({ command: { kind: "set-mqtt-mappings", ...change } }, call);
    await routing.mqtt.mappings.catchUp();
  }

  /** Kills brokers at once, and starts them again. */
  async crash(...brokers: readonly SimBroker[]): Promise<void> {
    for (const broker of brokers) broker.process?.die();
    await this.scenario.sleep(1_000);
    for (const broker of brokers) broker.start();
    await this.scenario.until(() => brokers.every(({ routing }) => routing?.view.ready));
  }
}
