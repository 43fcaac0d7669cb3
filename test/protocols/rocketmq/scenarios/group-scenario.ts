import assert from "node:assert/strict";
import type { GroupInfo } from "../../../../src/core/cluster/group-info.ts";
// Simulated time does not wait for the brokers to load their listeners.
import "../../../../src/protocols/rocketmq/listener/remoting/remoting-listener.ts";
import "../../../../src/protocols/rocketmq/listener/rocketmq-listener.ts";
import type { SimBroker } from "../../../simulation/run/sim-broker.ts";
import { numbers, Scenario, type ScenarioClient } from "../../../simulation/scenarios/scenario.ts";
import { type ConsumerOptions, GroupConsumer } from "../support/group-consumer.ts";
import { RemotingClient, type RemotingOptions } from "../support/remoting-client.ts";

export interface GroupScene extends ScenarioClient {
  readonly scenario: Scenario;
  /** The controller at the start, and the other brokers. */
  readonly controller: SimBroker;
  readonly edges: readonly [SimBroker, SimBroker];
  /** Default: at the first of `edges`. */
  consumer(clientId: string, options?: ConsumerOptions): GroupConsumer;
  /** The group at the present controller. */
  group(name?: string): GroupInfo | undefined;
  /** Sends this many records to a partition. */
  fill(partition: number, count: number, timestampMs?: number): Promise<void>;
}

/** Runs `script` with the topic `jobs`, which has two partitions. */
export const runGroupScenario = (script: (scene: GroupScene) => Promise<void>): Promise<void> =>
  Scenario.run(
    async (scenario, client) => {
      const controller = scenario.controller ?? assert.fail("a controller is elected");
      const edges = scenario.brokers.filter((broker) => broker !== controller) as [SimBroker, SimBroker];
      const { connectSocket } = scenario.network.portsOf(client.process);
      const connect = (nodeId: number, options: RemotingOptions) =>
        new RemotingClient(connectSocket(`b${nodeId}:9876`), options);
      await script({
        ...client,
        scenario,
        controller,
        edges,
        consumer: (clientId, options) => new GroupConsumer(connect, clientId, { nodeId: edges[0].nodeId, ...options }),
        group: (name = "Billing") => scenario.controller?.routing?.groups.group(name),
        async fill(partition, count, timestampMs) {
          const options = { partition, ...(timestampMs !== undefined && { timestampMs }) };
          await Promise.all(numbers(count).map((value) => client.topic.send(value, options)));
        },
      });
    },
    { partitions: 2 },
    { listeners: ["rocketmq", "remoting"], keepsGroups: true },
  );
