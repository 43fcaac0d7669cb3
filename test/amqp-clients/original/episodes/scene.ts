import { isDeepStrictEqual } from "node:util";
import { type Field, textField } from "../../../../src/protocols/amqp/model/field-table.ts";
import type { MessageProperties } from "../../../../src/protocols/amqp/model/message.ts";
import type { OpenOptions, PublishOptions, RawClient, Received } from "../../../protocols/amqp/support/raw-client.ts";
import type { Dice } from "../../../support/finder/dice.ts";
import { type Broker, dial, mustCall } from "../broker.ts";
import { comparable, plainTable } from "../comparable.ts";

/** One kind of episode. Its plan is plain data. */
export interface Script<Plan> {
  draw(dice: Dice): Plan;
  /** Notes what it sees in the scene. A refusal that it does not catch ends it, and is compared too. */
  run(scene: Scene, plan: Plan): Promise<void>;
}

export type QueueKind = "classic" | "quorum" | "temporary";

export const queueKind = (dice: Dice): QueueKind => dice.of("classic", "quorum", "temporary");

export interface Place {
  readonly broker: Broker;
  readonly vhost: string;
  /** Keeps the objects of the episodes apart. */
  readonly prefix: string;
  /** The node of the first connection. Each further connection takes the next one. */
  readonly node: number;
}

/** One episode on one broker. */
export class Scene {
  readonly seen: Record<string, unknown> = {};
  readonly #place: Place;
  readonly #clients: RawClient[] = [];
  readonly #counted: { readonly client: RawClient; readonly queue: string }[] = [];

  constructor(place: Place) {
    this.#place = place;
  }

  get side(): string {
    return this.#place.broker.name;
  }

  name(role: string): string {
    return `${this.#place.prefix}-${role}`;
  }

  dial(): RawClient {
    const client = dial(this.#place.broker, this.#place.node + this.#clients.length);
    this.#clients.push(client);
    return client;
  }

  /** Returns a client whose channel 1 has confirms. */
  async connect(options: OpenOptions = {}): Promise<RawClient> {
    const client = this.dial();
    await client.open({ vhost: this.#place.vhost, channelMax: 9, frameMax: 131_072, ...options });
    await client.call(1, "channel.open");
    await client.call(1, "confirm.select");
    return client;
  }

  /** Declares a queue whose messages are counted at the end, and returns its name. */
  async declare(client: RawClient, role: string, kind: QueueKind | "stream", table: Field[] = []): Promise<string> {
    const queue = this.name(role);
    const isTemporary = kind === "temporary";
    const typed: Field[] = isTemporary ? table : [["x-queue-type", textField(kind)], ...table];
    await client.call(1, "queue.declare", { queue, durable: !isTemporary, exclusive: isTemporary, arguments: typed });
    if (kind !== "stream" && !table.some(([name]) => name === "x-expires")) this.#counted.push({ client, queue });
    return queue;
  }

  /** Publishes, and notes the confirm. */
  async publish(client: RawClient, body: Buffer | string, options: PublishOptions): Promise<void> {
    client.publish(1, body, options);
    this.note("confirms", await client.next(1, "basic.ack", "basic.nack"));
  }

  /** Sets a policy for one queue. */
  async setPolicy(role: string, definition: object): Promise<void> {
    const name = this.name(role);
    await this.call("PUT", `policies/${this.#place.vhost}/${name}`, { pattern: `^${name}$`, definition });
  }

  /** Asks the management API, because a passive declaration counts as a use of the queue. */
  async hasQueue(queue: string): Promise<boolean> {
    const path = `queues/${this.#place.vhost}?disable_stats=true&columns=name`;
    return (await this.call<{ name: string }[]>("GET", path)).some(({ name }) => name === queue);
  }

  call<Json>(verb: string, path: string, body?: object): Promise<Json> {
    return mustCall<Json>(this.#place.broker, verb, path, body);
  }

  note<Method extends Received>(list: string, method: Method): Method {
    this.seen[list] = [...((this.seen[list] as unknown[] | undefined) ?? []), comparable(method)];
    return method;
  }

  /** Also notes whether the properties are the published ones, because RabbitMQ's streams are no model for that. */
  noteDelivery(delivery: Received, published: MessageProperties): void {
    const visible = ({ headers = [], ...properties }: MessageProperties): object => ({
      ...properties,
      headers: plainTable(headers.filter(([name]) => name !== "BCC" && name !== "x-stream-offset")),
    });
    this.note("deliveries", delivery);
    this.seen["hasChangedProperties"] ||= !isDeepStrictEqual(
      visible(delivery.content?.properties ?? {}),
      visible(published),
    );
  }

  /** Returns the notes, the messages that are left in the queues, and the methods that nobody has expected. */
  async look(): Promise<object> {
    const left: Record<string, number> = {};
    if (this.seen["closed"] !== undefined) return this.seen;
    for (const { client, queue } of this.#counted)
      left[queue] = (await client.call(1, "queue.declare", { queue, passive: true })).messageCount;
    return { ...this.seen, left, unexpected: this.#clients.map(({ received }) => received.map(comparable)) };
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }
}
