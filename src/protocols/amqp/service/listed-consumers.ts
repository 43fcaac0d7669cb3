import { amqpLimits } from "../model/amqp-limits.ts";
import type { AmqpName } from "../model/topology.ts";

/** A consumer as operators see it. Brokers exchange it as JSON. */
export interface ListedConsumer {
  readonly queue: AmqpName;
  readonly tag: string;
  readonly noAck: boolean;
  readonly exclusive: boolean;
  /** These two are 0 if the consumer has none. */
  readonly prefetch: number;
  readonly timeoutMs: number;
  readonly arguments: Readonly<Record<string, unknown>>;
  readonly nodeId: number;
  /** The client's `host:port`. */
  readonly address: string;
  readonly connectionId: string;
  readonly channel: number;
  readonly user: string;
}

/** The consumers on the channels of this broker, of every kind of queue. They are described only when somebody asks. */
export class ListedConsumers {
  readonly #vhosts = new Map<() => ListedConsumer, string>();

  get size(): number {
    return this.#vhosts.size;
  }

  /** Lists a consumer until the returned function is called. */
  add(vhost: string, describe: () => ListedConsumer): () => void {
    this.#vhosts.set(describe, vhost);
    return () => void this.#vhosts.delete(describe);
  }

  /** @param vhost undefined for all */
  of(vhost: string | undefined): ListedConsumer[] {
    const selected = [...this.#vhosts].filter(([, each]) => each === (vhost ?? each));
    return selected.slice(0, amqpLimits.listedConsumers).map(([describe]) => describe());
  }
}
