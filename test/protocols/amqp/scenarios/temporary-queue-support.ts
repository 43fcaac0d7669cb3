import assert from "node:assert/strict";
import { finish } from "../../../../src/base/scheduler/sliced.ts";
import { tableOfJson } from "../../../../src/protocols/amqp/model/table-json.ts";
import type { AmqpQueueSpec } from "../../../../src/protocols/amqp/model/topology.ts";
import type { AmqpQueue } from "../../../../src/protocols/amqp/service/amqp-queue.ts";
import type { AmqpParts } from "../../../../src/protocols/amqp/service/amqp-routing.ts";
import type { TopologyCall } from "../../../../src/protocols/amqp/service/topology-port.ts";
import type { SimBroker } from "../../../simulation/run/sim-broker.ts";
import type { Scenario } from "../../../simulation/scenarios/scenario.ts";
import { call, ScenarioConsumer } from "./stored-queue-support.ts";

export const VHOST = "/";

let connections = 0;

/** A client connection to one broker, below the protocol. Its messages are numbers. */
export class ScenarioConnection {
  readonly broker: SimBroker;
  readonly amqp: AmqpParts;
  readonly by: TopologyCall;
  readonly close: () => Promise<void>;
  isEvicted = false;

  constructor(broker: SimBroker) {
    const id = `connection-${++connections}`;
    this.broker = broker;
    this.amqp = broker.routing?.amqp ?? assert.fail("the broker runs");
    this.by = { call, connection: { id, closed: new AbortController().signal } };
    this.close = this.amqp.temporary.openConnection(id, () => (this.isEvicted = true)).end;
  }

  /** Default: an exclusive queue. */
  async declare(
    name: string,
    flags: Partial<AmqpQueueSpec> = { exclusive: true },
    options: object = {},
  ): Promise<AmqpQueue> {
    const spec = {
      vhost: VHOST,
      name,
      durable: false,
      exclusive: false,
      autoDelete: false,
      arguments: tableOfJson(options),
      ...flags,
    };
    return (await this.amqp.topology.declareQueue(spec, this.by)).queue;
  }

  use(name: string): Promise<AmqpQueue> {
    return this.amqp.topology.useQueue({ vhost: VHOST, name }, "read", this.by);
  }

  bind(destination: string, source: string, routingKey = "", how: "bind" | "unbind" = "bind"): Promise<void> {
    return this.amqp.topology[how](
      { vhost: VHOST, source, destination, destinationType: "queue", routingKey, arguments: [] },
      this.by,
    );
  }

  /** Returns `accepted` or the reason of the refusal, for each queue of the route. */
  async publish(exchange: string, routingKey: string, value: number | Buffer): Promise<string[]> {
    const { topology } = this.amqp;
    const behind = topology.catchUpIfPossible(call);
    if (behind !== undefined) await behind;
    const message = {
      exchange,
      routingKey,
      properties: {},
      body: typeof value === "number" ? Buffer.from(String(value)) : value,
    };
    const { queues } = finish(
      topology.route(
        topology.exchange({ vhost: VHOST, name: exchange }) ?? assert.fail("the exchange exists"),
        message,
      ),
    );
    return Promise.all(
      queues.map(async (queue) => (await queue.publish([{ message, delayMs: 0 }], call)).get(0)?.reason ?? "accepted"),
    );
  }

  async consume(
    name: string,
    options: ConstructorParameters<typeof ScenarioConsumer>[0] = {},
  ): Promise<ScenarioConsumer> {
    const consumer = new ScenarioConsumer(options);
    consumer.subscription = await (await this.use(name)).consume(consumer, call);
    consumer.subscription.offer();
    return consumer;
  }
}

/** Returns a connection to each broker, that to the controller first. */
export function connectToAll({
  brokers,
  controller,
}: Scenario): [ScenarioConnection, ScenarioConnection, ScenarioConnection] {
  const [first, second, third] = [controller, ...brokers.filter((broker) => broker !== controller)] as [
    SimBroker,
    SimBroker,
    SimBroker,
  ];
  return [new ScenarioConnection(first), new ScenarioConnection(second), new ScenarioConnection(third)];
}
