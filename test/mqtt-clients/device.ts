import { connect, type IClientOptions, type IClientPublishOptions, type MqttClient } from "mqtt";
import type { ClientStage } from "../support/outside-clients/client-stage.ts";

interface Received {
  readonly topic: string;
  readonly payload: Buffer;
  /** The topic, the payload, the QoS, the retain flag and the properties. */
  readonly text: string;
}

const PROBE_INTERVAL_MS = 500;

/** The counterpart of an application: an MQTT 5 client in the test's process, which records what it gets. */
export class Device {
  readonly received: Received[] = [];
  readonly #stage: ClientStage;
  readonly #client: MqttClient;

  constructor(stage: ClientStage, port: number, options: IClientOptions) {
    this.#stage = stage;
    this.#client = connect({ host: "127.0.0.1", port, protocolVersion: 5, reconnectPeriod: 100, ...options });
    // Errors of the socket end in a new connection, and any other in a wait that fails.
    this.#client.on("error", () => {});
    this.#client.on("message", (topic, payload, { qos, retain, properties }) => {
      const details = [`qos ${qos}`, ...(retain ? ["retained"] : []), ...textsOf(properties)];
      this.received.push({ topic, payload, text: `${topic} ${payload} (${details.join(", ")})` });
    });
  }

  get isConnected(): boolean {
    return this.#client.connected;
  }

  async subscribe(...filters: string[]): Promise<void> {
    await this.#client.subscribeAsync(filters, { qos: 2, rap: true });
  }

  /** The default QoS is 1. */
  async publish(topic: string, payload: string | Buffer, options: IClientPublishOptions = {}): Promise<void> {
    await this.#client.publishAsync(topic, payload, { qos: 1, ...options });
  }

  below(prefix: string): Received[] {
    return this.received.filter(({ topic }) => topic.startsWith(prefix));
  }

  /** Waits for this many messages whose topics have the prefix. Sorts them, because each QoS has its own order. */
  async expect(prefix: string, count = 1): Promise<string[]> {
    await this.#stage.until(`${count} messages arrive at ${prefix}`, () => this.below(prefix).length >= count);
    return this.below(prefix)
      .map(({ text }) => text)
      .sort();
  }

  /** Repeats a message until it has an effect. An application with a clean session misses it while it reconnects. */
  async probe(topic: string, payload: string | Buffer, hasEffect: () => boolean | Promise<boolean>): Promise<void> {
    let sentMs = Number.NEGATIVE_INFINITY;
    await this.#stage.until(`the application reacts to ${topic}`, async () => {
      if (await hasEffect()) return true;
      if (performance.now() - sentMs < PROBE_INTERVAL_MS) return false;
      await this.publish(topic, payload);
      sentMs = performance.now();
      return false;
    });
  }

  /** Closes the socket without DISCONNECT, which causes the will. */
  die(): void {
    this.#client.end(true);
  }
}

/** Brokers order the properties differently. */
const textsOf = (properties: object = {}): string[] =>
  Object.entries(properties)
    .map(([name, value]) => `${name} ${Buffer.isBuffer(value) ? value : JSON.stringify(value)}`)
    .sort();
