import assert from "node:assert/strict";
import type { DropReason } from "../../../../src/protocols/mqtt/model/losses.ts";
import { Scenario, type ScenarioClient, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import { type ConnectOptions, RawClient } from "./raw-client.ts";

/** The options of a session that outlives its connection. */
export const persistent = (clientId: string, properties: ConnectOptions["properties"] = {}): ConnectOptions => ({
  clientId,
  clean: false,
  properties: { sessionExpiryInterval: 3_600, ...properties },
});

/** Three brokers with MQTT listeners, in simulated time. */
export class MqttScenario {
  readonly scenario: Scenario;
  readonly client: ScenarioClient;

  constructor(scenario: Scenario, client: ScenarioClient) {
    this.scenario = scenario;
    this.client = client;
  }

  static run(
    script: (mqtt: MqttScenario) => Promise<void>,
    brokers: Parameters<typeof Scenario.run>[2] = {},
  ): Promise<void> {
    return Scenario.run(
      (scenario, client) => script(new MqttScenario(scenario, client)),
      {},
      { listeners: ["mqtt"], ...brokers },
    );
  }

  broker(nodeId: number) {
    return this.scenario.brokers[nodeId - 1] ?? assert.fail(`there is no broker ${nodeId}`);
  }

  /** Returns a client that has sent nothing. */
  socket(nodeId = 1, version: 4 | 5 = 5): RawClient {
    return new RawClient(
      this.scenario.network.portsOf(this.client.process).connectSocket(`${this.broker(nodeId).machine.name}:1883`),
      version,
    );
  }

  /** Returns a client that has its CONNACK. Default: MQTT 5. @throws Closed */
  async raw(nodeId = 1, options: ConnectOptions = {}): Promise<RawClient> {
    const client = this.socket(nodeId, options.protocolVersion === 4 ? 4 : 5);
    await client.connect(options);
    return client;
  }

  /** Completes the exchanges of all messages until none has come for a second, and returns their payloads. */
  async payloads(client: RawClient): Promise<string[]> {
    const payloads: string[] = [];
    for (let quietMs = 0; quietMs < SECOND_MS; quietMs += 50) {
      await this.scenario.sleep(50);
      for (; client.received.some(({ cmd }) => cmd === "publish"); quietMs = 0)
        payloads.push(String((await client.receive()).payload));
    }
    return payloads;
  }

  /** The sum over the running brokers. */
  dropped(reason: DropReason): number {
    return this.scenario.brokers.reduce((sum, { routing }) => sum + (routing?.mqtt.dropped.totals.get(reason) ?? 0), 0);
  }
}
