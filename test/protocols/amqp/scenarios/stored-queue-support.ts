import assert from "node:assert/strict";
import type { QuireError } from "../../../../src/base/errors.ts";
import { fieldOf, integerOf } from "../../../../src/protocols/amqp/model/field-table.ts";
import { tableOfJson } from "../../../../src/protocols/amqp/model/table-json.ts";
import type {
  AmqpQueue,
  Delivery,
  Disposition,
  QueueConsumer,
  Subscription,
} from "../../../../src/protocols/amqp/service/amqp-queue.ts";
import { ownSessionCall } from "../../../../src/server/routing/streams/own-session-call.ts";
import type { SimBroker } from "../../../simulation/run/sim-broker.ts";
import type { Scenario } from "../../../simulation/scenarios/scenario.ts";

export const call = ownSessionCall();

/** A stored queue in a scenario. Its messages are numbers. */
export class ScenarioQueue {
  readonly #scenario: Scenario;
  readonly #at: { readonly vhost: string; readonly name: string };

  private constructor(scenario: Scenario, name: string) {
    this.#scenario = scenario;
    this.#at = { vhost: "/", name };
  }

  static async declare(scenario: Scenario, name: string, options: object = {}): Promise<ScenarioQueue> {
    const queue = new ScenarioQueue(scenario, name);
    const spec = { ...queue.#at, durable: true, exclusive: false, autoDelete: false, arguments: tableOfJson(options) };
    await queue.#topology().declareQueue(spec, { call, connection: undefined });
    await scenario.until(() => queue.leader);
    return queue;
  }

  get exists(): boolean {
    return this.#topology().queue(this.#at) !== undefined;
  }

  get leader(): SimBroker | undefined {
    const { topic = "" } = this.on(this.#running);
    return this.#scenario.brokers.find(({ routing, replicas }) => {
      const id = routing?.view.partition({ topic, partition: 0 })?.replicaSetId;
      return id !== undefined && replicas?.get(id)?.serving;
    });
  }

  get followers(): [SimBroker, SimBroker] {
    return this.#scenario.brokers.filter((broker) => broker !== this.leader) as [SimBroker, SimBroker];
  }

  on(broker = this.#running): AmqpQueue {
    return this.#topology(broker).queue(this.#at) ?? assert.fail(`broker ${broker.nodeId} knows the queue`);
  }

  async delete(): Promise<void> {
    await this.#topology().deleteQueue(this.#at, { ifUnused: false, ifEmpty: false }, { call, connection: undefined });
  }

  async publish(
    values: readonly number[],
    {
      priority,
      expiration,
      delayMs = 0,
      through,
    }: { priority?: number; expiration?: string; delayMs?: number; through?: SimBroker } = {},
  ): Promise<void> {
    const properties = { ...(priority !== undefined && { priority }), ...(expiration && { expiration }) };
    const messages = values.map((value) => ({
      message: { exchange: "", routingKey: this.#at.name, properties, body: Buffer.from(String(value)) },
      delayMs,
    }));
    assert.deepEqual([...(await this.on(through).publish(messages, call))], []);
  }

  async consume(broker: SimBroker, options: ConsumerOptions = {}, by = call): Promise<ScenarioConsumer> {
    const consumer = new ScenarioConsumer(options);
    consumer.subscription = await this.on(broker).consume(consumer, by);
    consumer.subscription.offer();
    return consumer;
  }

  /** Gets and acknowledges messages until the queue is empty. */
  async getAll(broker?: SimBroker): Promise<Seen[]> {
    const getter = this.on(broker).getter({ lost: assert.fail }, call);
    const seen: Seen[] = [];
    for (let got = await getter.get(); got !== undefined; got = await getter.get()) {
      seen.push(seenOf(got.delivery));
      void getter.settle([got.delivery], "ack");
    }
    await getter.close();
    return seen;
  }

  get #running(): SimBroker {
    return this.#scenario.brokers.find(({ routing }) => routing?.view.ready) ?? assert.fail("a broker runs");
  }

  #topology({ routing } = this.#running) {
    return routing?.amqp.topology ?? assert.fail("the broker runs");
  }
}

export interface Seen {
  readonly value: number;
  readonly redelivered: boolean;
  readonly count: number | undefined;
}

const seenOf = ({ message, redelivered }: Delivery): Seen => ({
  value: Number(String(message.body)),
  redelivered,
  count: integerOf(fieldOf(message.properties.headers, "x-delivery-count")),
});

export const valuesOf = (seen: readonly Seen[]): number[] => seen.map(({ value }) => value);

interface ConsumerOptions {
  readonly prefetch?: number;
  readonly exclusive?: boolean;
  readonly priority?: number;
  /** Its result settles the message. Without it, the test does. */
  readonly handle?: (seen: Seen) => Promise<Disposition>;
}

export class ScenarioConsumer implements QueueConsumer {
  readonly description = "scenario";
  readonly exclusive: boolean;
  readonly arguments: QueueConsumer["arguments"];
  readonly seen: Seen[] = [];
  readonly unsettled: Delivery[] = [];
  /** The reasons of `lost` and `cancelled`. */
  readonly ends: string[] = [];
  subscription!: Subscription;
  isCongested = false;
  readonly #options: ConsumerOptions;

  constructor(options: ConsumerOptions) {
    this.#options = options;
    this.exclusive = options.exclusive ?? false;
    this.arguments = tableOfJson({ "x-priority": options.priority ?? 0 });
  }

  get room(): number {
    return this.isCongested ? 0 : (this.#options.prefetch ?? 1_000) - this.unsettled.length;
  }

  get isSerial(): boolean {
    return this.#options.prefetch === 1;
  }

  get values(): number[] {
    return valuesOf(this.seen);
  }

  deliver(deliveries: readonly Delivery[]): void {
    assert.ok(deliveries.length <= this.room, "a consumer gets no more than its room");
    for (const delivery of deliveries) {
      const seen = seenOf(delivery);
      this.seen.push(seen);
      this.unsettled.push(delivery);
      void this.#options.handle?.(seen).then((disposition) => this.settle(disposition, [delivery]));
    }
  }

  settle(disposition: Disposition, deliveries = [...this.unsettled]): Promise<void> {
    for (const delivery of deliveries) this.unsettled.splice(this.unsettled.indexOf(delivery), 1);
    const settled = this.subscription.settle(deliveries, disposition);
    this.subscription.offer();
    return settled;
  }

  lost({ reason }: QuireError): void {
    this.ends.push(`lost ${reason}`);
  }

  cancelled({ reason }: QuireError): void {
    this.ends.push(`cancelled ${reason}`);
  }
}
