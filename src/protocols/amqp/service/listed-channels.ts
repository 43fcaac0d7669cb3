import { amqpLimits } from "../model/amqp-limits.js";
import type { ListedConsumer } from "./listed-consumers.js";

export interface ConsumingStatus {
  readonly consumers: number;
  /** These two are 0 if the channel has no such limit. */
  readonly prefetch: number;
  readonly sharedPrefetch: number;
  readonly unacknowledged: number;
}

export interface PublishingStatus {
  readonly confirms: boolean;
  readonly isTransactional: boolean;
}

/** A channel as operators see it. Brokers exchange it as JSON. */
export interface ListedChannel
  extends Pick<ListedConsumer, "nodeId" | "address" | "channel" | "user">,
    ConsumingStatus,
    PublishingStatus {
  readonly vhost: string;
}

interface ChannelSource {
  listed(): Iterable<ListedChannel>;
}

/** The channels of this broker. A connection registers once, so opening a channel costs nothing here. */
export class ListedChannels {
  readonly #vhosts = new Map<ChannelSource, string>();

  add(connection: ChannelSource, vhost: string): void {
    this.#vhosts.set(connection, vhost);
  }

  delete(connection: ChannelSource): void {
    this.#vhosts.delete(connection);
  }

  /** @param vhost undefined for all */
  of(vhost: string | undefined): ListedChannel[] {
    const channels: ListedChannel[] = [];
    for (const [connection, each] of this.#vhosts) {
      if (each !== (vhost ?? each)) continue;
      for (const channel of connection.listed())
        if (channels.push(channel) >= amqpLimits.listedChannels) return channels;
    }
    return channels;
  }
}
