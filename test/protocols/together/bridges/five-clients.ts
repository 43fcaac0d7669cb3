/** One broker, and the usual Node client of each protocol behind one interface. */
import amqplib from "amqplib";
import kafkajs from "kafkajs";
import { Producer, SimpleConsumer } from "rocketmq-client-nodejs";
import { systemClock } from "../../../../src/base/system-ports.ts";
import { type Quire, text } from "../../../../src/client/index.ts";
import { STEADY_LEADERS } from "../../../support/in-process-cluster.ts";
import { until, WAIT_MS_MAX } from "../../../support/until.ts";
import { ShareClient, Type } from "../../kafka/listener/share-groups/share-client.ts";
import { MqttCluster } from "../../mqtt/support/mqtt-cluster.ts";

export interface Sent {
  readonly key: string | Buffer;
  readonly body: string;
  readonly headers?: Readonly<Record<string, string | Buffer>>;
  readonly delayMs?: number;
  readonly ttlMs?: number;
  readonly priority?: number;
}

/** Rejects if the client or the broker refuses the message. */
export type Write = (message: Sent) => Promise<unknown>;
export type Headers = readonly (readonly [name: string, value: unknown])[];
/** `texts` has the strings of an MQTT packet. Readers that get the stored records give no `headers`, except Quire's. */
export type Receive = (body: unknown, headers?: Headers, texts?: readonly string[]) => void;

const pairsOf = (headers: object = {}): Headers =>
  Object.entries(headers).flatMap(([name, values]) => [values].flat().map((value) => [name, value] as const));

const asTexts = (headers: Sent["headers"] = {}): [string, string][] =>
  Object.entries(headers).map(([name, value]) => [name, String(value)]);

export class FiveClients implements AsyncDisposable {
  readonly cluster: MqttCluster;
  readonly quire: Quire;
  readonly kafka: kafkajs.Kafka;
  readonly rabbit: amqplib.ChannelModel;
  readonly #closers: (() => unknown)[] = [];

  private constructor(cluster: MqttCluster, quire: Quire, rabbit: amqplib.ChannelModel) {
    this.cluster = cluster;
    this.quire = quire;
    this.rabbit = rabbit;
    this.kafka = new kafkajs.Kafka({
      brokers: [...cluster.brokers.kafkaAddresses],
      logLevel: kafkajs.logLevel.NOTHING,
      connectionTimeout: WAIT_MS_MAX,
    });
  }

  static async start(): Promise<FiveClients> {
    const cluster = await MqttCluster.start({
      brokers: 1,
      kafka: true,
      amqp: true,
      rocketmq: true,
      remoting: true,
      http: true,
      flags: STEADY_LEADERS,
    });
    return new FiveClients(
      cluster,
      await cluster.brokers.connect(),
      await amqplib.connect(`amqp://${cluster.brokers.amqpAddresses[0]}?frameMax=8192`),
    );
  }

  /** Also creates an AMQP queue on the topic, and a delaying exchange for it. All three have the same name. */
  async create(topic: string): Promise<void> {
    await this.quire.topic(topic).create({ partitions: 1 });
    const channel = await this.rabbit.createChannel();
    await channel.assertQueue(topic, { maxPriority: 9, arguments: { "x-quire-topic": topic } });
    await channel.assertExchange(topic, "x-delayed-message", { arguments: { "x-delayed-type": "fanout" } });
    await channel.bindQueue(topic, topic, "");
  }

  async writers(topic: string): Promise<Record<"quire" | "kafka" | "amqp" | "mqtt" | "rocketmq", Write>> {
    const [kafka, rocket, device] = [
      this.kafka.producer(),
      new Producer(this.#rocketOptions()),
      await this.cluster.connect(),
    ];
    const rabbit = await amqplib.connect(`amqp://${this.cluster.brokers.amqpAddresses[0]}`);
    this.#closers.push(() => Promise.all([kafka.disconnect(), rocket.shutdown(), rabbit.close()]));
    await Promise.all([kafka.connect(), rocket.startup()]);
    return {
      quire: async ({ body, ttlMs, ...rest }) =>
        this.quire
          .topic(topic, { serializer: text })
          .send(body, { ...rest, ...(ttlMs && { expiresAt: new Date(Date.now() + ttlMs) }) }),
      kafka: ({ key, body, headers = {} }) => kafka.send({ topic, messages: [{ key, value: body, headers }] }),
      amqp: async ({ key, body, headers, delayMs, ttlMs, priority }) => {
        const channel = await rabbit.createConfirmChannel();
        const options = {
          headers: { ...headers, ...(delayMs && { "x-delay": delayMs }) },
          ...(ttlMs && { expiration: ttlMs }),
          ...(priority && { priority }),
        };
        await new Promise((resolve, reject) => {
          channel
            .on("error", reject)
            .publish(topic, String(key), Buffer.from(body), options, (error) =>
              error ? reject(error) : resolve(undefined),
            );
        });
        await channel.close();
      },
      mqtt: async ({ key, body, headers, ttlMs }) => {
        if (key.length === 0) throw new Error("MQTT.js neither sends nor rejects a message without a name");
        const sender = device.connected ? device : await this.cluster.connect();
        const user = asTexts(headers);
        const properties = {
          ...(user.length > 0 && { userProperties: Object.fromEntries(user) }),
          ...(ttlMs && { messageExpiryInterval: ttlMs / 1_000 }),
        };
        await new Promise((resolve, reject) => {
          const closed = (): void => reject(new Error("closed"));
          const sending = sender
            .once("close", closed)
            .publishAsync(String(key), body, { qos: 1, retain: true, properties });
          sending.finally(() => sender.off("close", closed)).then(resolve, reject);
        });
      },
      rocketmq: async ({ key, body, headers, delayMs, priority }) => {
        // The client allows only one of the three.
        const kind = delayMs ? { delay: delayMs } : priority ? { priority } : { messageGroup: String(key) };
        await rocket.send({ topic, body: Buffer.from(body), properties: new Map(asTexts(headers)), ...kind });
      },
    };
  }

  /**
   * The names are those in docs/build/protocols.md. Each reader begins with the oldest message. Those that poll end at
   * `isDone`.
   */
  readers(topic: string): Record<string, (receive: Receive, isDone: () => boolean) => Promise<unknown>> {
    const records = this.quire.topic(topic, { serializer: text });
    return {
      "Queue group": (receive) => records.work("workers", (value) => receive(value), { concurrency: 1 }),
      "Quire reader or consumer group": (receive) =>
        records.consume(`${topic}-quire`, ({ value, headers }) =>
          receive(
            value,
            headers.map((header) => [header.key, header.value]),
          ),
        ),
      "Stored AMQP queue": (receive) => this.consumeAmqp(topic, receive),
      "AMQP stream": async (receive) => {
        await (await this.rabbit.createChannel()).assertQueue(`${topic}-stream`, {
          arguments: { "x-queue-type": "stream", "x-quire-topic": topic },
        });
        await this.consumeAmqp(`${topic}-stream`, receive, { "x-stream-offset": "first" });
      },
      "Kafka consumer": async (receive) => {
        const consumer = this.kafka.consumer({ groupId: `${topic}-kafka`, maxWaitTimeInMs: 100 });
        this.#closers.push(() => consumer.disconnect());
        await consumer.connect();
        await consumer.subscribe({ topic, fromBeginning: true });
        await consumer.run({ eachMessage: async ({ message }) => receive(message.value) });
      },
      "Kafka share group": async (receive, isDone) => {
        const member = new ShareClient({ brokers: this.cluster.brokers.kafkaAddresses, clock: systemClock }, topic);
        this.#closers.push(() => member.kafka.close());
        await member.configure("share.record.lock.duration.ms", "3600000");
        await member.configure("share.auto.offset.reset", "earliest");
        await until(async () => (await member.heartbeat(0)).assignment?.topicPartitions.length === 1);
        await member.kafka.refresh();
        while (!isDone()) {
          const [record = ""] = await member.kafka.retrying(() => member.take(1));
          const offset = Number.parseInt(record, 10);
          receive(record.replace(/^\d+:|#\d+$/g, ""));
          await member.acknowledge([offset, offset], Type.accept);
        }
      },
      "RocketMQ consumer with gRPC": async (receive, isDone) => {
        const consumer = new SimpleConsumer({
          ...this.#rocketOptions(),
          consumerGroup: "Rockets",
          subscriptions: new Map([[topic, "*"]]),
        });
        await consumer.startup();
        this.#closers.push(() => consumer.shutdown());
        await until(async () => {
          for (const { body, properties } of await consumer.receive(32, 3_600_000)) receive(body, [...properties]);
          return isDone();
        });
      },
    };
  }

  async consumeAmqp(queue: string, receive: Receive, given: object = {}): Promise<void> {
    const channel = await this.rabbit.createChannel();
    await channel.prefetch(10_000);
    await channel.consume(queue, (message) => receive(message?.content, pairsOf(message?.properties.headers)), {
      arguments: given,
    });
  }

  async subscribe(filter: string, receive: Receive): Promise<void> {
    const device = await this.cluster.connect();
    device.on(
      "message",
      (name, body, { properties: { userProperties = {}, contentType = "", responseTopic = "" } = {} }) =>
        receive(body, pairsOf(userProperties), [
          name,
          contentType,
          responseTopic,
          ...Object.entries(userProperties).flat(2),
        ]),
    );
    await device.subscribeAsync(filter, { qos: 1 });
  }

  /** Returns the sum of the series that begin with this text. */
  async metric(series: string): Promise<number> {
    const lines = (await (await fetch(`http://${this.cluster.brokers.httpAddresses[0]}/metrics`)).text()).split("\n");
    return lines.reduce((sum, line) => sum + (line.startsWith(series) ? Number(line.split(" ").at(-1)) : 0), 0);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled([this.rabbit.close(), ...this.#closers.map((close) => close())]);
    await this.cluster[Symbol.asyncDispose]();
  }

  #rocketOptions() {
    return {
      endpoints: this.cluster.brokers.rocketmqAddresses.join(),
      namespace: "",
      requestTimeout: 30_000,
      logger: { info() {}, warn() {}, error() {} },
    };
  }
}
