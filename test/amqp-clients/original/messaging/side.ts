import { METHODS, type Method, type MethodKind } from "../../../../src/protocols/amqp/listener/codec/methods.ts";
import { textField } from "../../../../src/protocols/amqp/model/field-table.ts";
import { Closed, type Fields, type RawClient, type Received } from "../../../protocols/amqp/support/raw-client.ts";
import { type Broker, dial, mustCall } from "../broker.ts";
import { comparable, inAnyOrder } from "../comparable.ts";
import { renamed } from "../renamed.ts";
import type { Model } from "./model.ts";
import { CHANNELS, CONNECTIONS, connectionOf, type Names, type Operation } from "./operation.ts";

/** The channel on which each connection inspects queues and exchanges. */
const PROBE = 9;
/** These arrive without a request, so their order is compared apart from that of the answers. */
const PUSHED: ReadonlySet<MethodKind> = new Set(["basic.deliver", "basic.cancel"]);
/**
 * The side also causes these itself. An operation that has one as its answer has succeeded unless its channel closes.
 */
const UNRECORDED: ReadonlySet<MethodKind> = new Set(["channel.open-ok", "exchange.declare-ok"]);

const numberOf = (channel: number): number => 1 + Math.floor(channel / CONNECTIONS);

/** The client of one of the two brokers. It opens a channel or a connection again when that has closed. */
export class Side {
  /** The methods that the channels have received since the last operation began. */
  received: Received[] = [];
  /** The ready messages of each queue at the last observation, and 0 for each exchange. A deleted one is missing. */
  readonly found = new Map<string, number>();
  readonly #broker: Broker;
  readonly #names: Names;
  /** The connection after those of the channels consumes the witnesses. */
  readonly #clients: RawClient[] = [];
  #letters: Received[] = [];
  #serverName: string;

  constructor(broker: Broker, names: Names) {
    this.#broker = broker;
    this.#names = names;
    this.#serverName = names.serverNamed;
  }

  get letterCount(): number {
    return this.#letters.length;
  }

  /** The methods that each channel has received since the last operation began. */
  get answers(): Record<string, unknown[]> {
    const answers: Record<string, unknown[]> = {};
    for (const each of this.received) {
      const key = `${PUSHED.has(each.kind) ? "deliveries" : "answers"} of channel ${each.channel}`;
      answers[key] = [...(answers[key] ?? []), comparable(this.#byRole(each))];
    }
    return answers;
  }

  async open(): Promise<void> {
    if (this.#names.vhost !== "/") await mustCall(this.#broker, "PUT", `vhosts/${this.#names.vhost}`);
    for (let connection = 0; connection <= CONNECTIONS; connection++) await this.#connect(connection);
    const { dead, letters, witness, keyWitness } = this.#names;
    const client = this.#client(CONNECTIONS);
    await client.call(PROBE, "exchange.declare", { exchange: dead, type: "fanout" });
    await client.call(PROBE, "exchange.declare", { exchange: letters, type: "direct" });
    await client.call(PROBE, "exchange.bind", { source: dead, destination: letters });
    for (const [queue, exchange] of Object.entries({ [witness]: dead, [keyWitness]: letters })) {
      await client.call(PROBE, "queue.declare", { queue, exclusive: true });
      await client.call(PROBE, "queue.bind", { queue, exchange, routingKey: "b" });
      await client.call(PROBE, "basic.consume", { queue, consumerTag: queue, noAck: true });
    }
  }

  /** Deletes the objects of the sequence. */
  async clear(): Promise<void> {
    const { vhost, queues, exchanges, dead, letters, barrier } = this.#names;
    if (vhost !== "/") {
      this.close();
      return await mustCall(this.#broker, "DELETE", `vhosts/${vhost}`);
    }
    for (const queue of [...queues, this.#serverName, barrier])
      await this.#probe(CONNECTIONS, "queue.delete", { queue });
    for (const exchange of [...exchanges, dead, letters])
      await this.#probe(CONNECTIONS, "exchange.delete", { exchange });
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }

  /** Resolves when the channel has handled the operation. */
  async perform({ channel, method: given, content }: Operation, model: Model): Promise<void> {
    this.received = [];
    this.#letters = [];
    const [client, number] = [this.#client(connectionOf(channel)), numberOf(channel)];
    const method = "queue" in given ? { ...given, queue: this.#actual(given.queue) } : given;
    try {
      if (method.kind === "basic.publish")
        client.publish(number, content?.body ?? "", { ...method, properties: content?.properties ?? {} });
      else await this.#request(client, number, method);
      if (method.kind === "basic.publish" && model.channel(channel).mode === "confirm")
        await client.next(number, "basic.ack", "basic.nack");
      await (method.kind === "connection.close" ? this.#connect(connectionOf(channel)) : this.#passBarrier(channel));
    } catch (error) {
      await this.#reopen(connectionOf(channel), number, error);
    }
  }

  /**
   * RabbitMQ counts a quorum queue without waiting for its log. A purge of another one waits for the log that they
   * share.
   */
  async awaitQuorumLog(): Promise<void> {
    const [client, queue] = [this.#client(CONNECTIONS), this.#names.barrier];
    await client.call(PROBE, "queue.declare", {
      queue,
      durable: true,
      arguments: [["x-queue-type", textField("quorum")]],
    });
    await client.call(PROBE, "queue.purge", { queue });
  }

  /** Inspects the queues and the exchanges that can vanish, and collects what is on its way to the consumers. */
  async observe(model: Model, step: number): Promise<object> {
    const queues: object[] = [];
    const deletedExchanges: string[] = [];
    this.found.clear();
    // A count of Quire follows the earlier writes of the same broker, and any broker may have written a dead letter.
    const connections = this.#letters.length > 0 ? [0, 1, 2] : [step % CONNECTIONS];
    for (const [name, { owner, isQuorum }] of model.queues) {
      let counts: Received<"queue.declare-ok"> | undefined;
      for (const connection of owner === undefined ? connections : [owner]) {
        counts = await this.#probe(connection, "queue.declare", { queue: this.#actual(name), passive: true });
      }
      if (counts !== undefined) this.found.set(name, counts.messageCount);
      // RabbitMQ counts a channel that holds a message of a quorum queue as a consumer.
      const countsConsumers = !isQuorum || model.channels.some(({ consumer }) => consumer?.queue === name);
      queues.push({ name, ready: counts?.messageCount, consumers: countsConsumers && counts?.consumerCount });
    }
    for (const [exchange, { autoDelete }] of model.exchanges) {
      const exists =
        !autoDelete ||
        (await this.#probe(step % CONNECTIONS, "exchange.declare", { exchange, passive: true })) !== undefined;
      if (exists) this.found.set(exchange, 0);
      else deletedExchanges.push(exchange);
    }
    await Promise.all(model.channels.map(({ consumer }, channel) => consumer && this.#passBarrier(channel)));
    await this.#probe(CONNECTIONS, "queue.declare", { queue: this.#names.witness, passive: true });
    const letters = inAnyOrder(this.#letters.map((letter) => this.#byRole(letter)));
    return { ...this.answers, letters, queues, deletedExchanges };
  }

  async #request(client: RawClient, number: number, method: Method): Promise<void> {
    if (method.kind === "connection.close") return void (await client.call(0, method.kind));
    client.send<MethodKind>(number, method.kind, method);
    const replies = [`${method.kind}-ok`, `${method.kind}-empty`].filter((kind): kind is MethodKind => kind in METHODS);
    if (replies.length === 0 || ("noWait" in method && method.noWait)) return;
    const reply = await client.next(number, ...replies);
    if (reply.kind === "channel.close-ok") await client.call(number, "channel.open");
    if (reply.kind === "queue.declare-ok" && reply.queue.startsWith("amq.gen-")) this.#serverName = reply.queue;
  }

  /**
   * Both brokers answer this request after the channel's earlier methods, and after the deliveries that have reached
   * the channel.
   */
  async #passBarrier(channel: number): Promise<void> {
    await this.#client(connectionOf(channel)).call(numberOf(channel), "exchange.declare", {
      exchange: "amq.direct",
      passive: true,
    });
  }

  /** Returns undefined if the broker refuses. */
  async #probe<Kind extends MethodKind>(connection: number, kind: Kind, fields: Fields<Kind>) {
    try {
      return await this.#client(connection).call(PROBE, kind, fields);
    } catch (error) {
      await this.#reopen(connection, PROBE, error);
      return undefined;
    }
  }

  async #reopen(connection: number, number: number, error: unknown): Promise<void> {
    if (!(error instanceof Closed) || error.replyCode === 0) throw error;
    const client = this.#client(connection);
    if (client.received.some(({ kind }) => kind === "connection.close")) {
      client.send(0, "connection.close-ok");
      return await this.#connect(connection);
    }
    await client.next(number, "channel.close");
    client.send(number, "channel.close-ok");
    await client.call(number, "channel.open");
  }

  async #connect(connection: number): Promise<void> {
    this.#clients[connection]?.socket.end();
    const client = dial(this.#broker, connection);
    this.#clients[connection] = client;
    await client.open({ vhost: this.#names.vhost, channelMax: PROBE, frameMax: 131_072 });
    await client.call(PROBE, "channel.open");
    for (let channel = connection; connection < CONNECTIONS && channel < CHANNELS; channel += CONNECTIONS)
      await client.call(numberOf(channel), "channel.open");
    client.onMethod = (method) => {
      if (method.channel === PROBE && method.kind === "basic.deliver") this.#letters.push(method);
      if (method.channel !== PROBE && !UNRECORDED.has(method.kind)) {
        this.received.push({ ...method, channel: connection + Math.max(0, method.channel - 1) * CONNECTIONS });
      }
      return PUSHED.has(method.kind) || method.kind === "basic.return";
    };
  }

  #client(connection: number): RawClient {
    return this.#clients[connection] as RawClient;
  }

  #byRole(method: Received): Received {
    return renamed(method, this.#serverName, "the generated name");
  }

  #actual(queue: string): string {
    return queue === this.#names.serverNamed ? this.#serverName : queue;
  }
}
