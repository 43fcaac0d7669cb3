import { SetsByKey } from "../../../base/algorithms/sets-by-key.ts";
import { type Sliced, scan } from "../../../base/scheduler/sliced.ts";
import { amqpLimits } from "../model/amqp-limits.ts";
import type { ListedConsumer } from "./listed-consumers.ts";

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
  /** The published messages without an answer. */
  readonly unconfirmed: number;
  /** Noted only with the setting `amqp.rabbitmqMetrics`. */
  readonly hasPublished?: boolean;
}

/** A channel as operators see it. Brokers exchange it as JSON. */
export interface ListedChannel
  extends Pick<ListedConsumer, "nodeId" | "address" | "connectionId" | "channel" | "user">,
    ConsumingStatus,
    PublishingStatus {
  readonly vhost: string;
}

/** What only AMQP knows about a connection. Brokers exchange it as JSON. */
export interface ListedConnection {
  readonly id: string;
  readonly vhost: string;
  readonly channels: number;
  readonly channelMax: number;
  readonly frameMax: number;
  readonly heartbeatSeconds: number;
  readonly isBlocked: boolean;
}

interface ChannelSource {
  readonly size: number;
  listed(): Iterable<ListedChannel>;
}

export type ConnectionOwner = Pick<ListedChannel, "vhost" | "user">;

/** The connections of this broker with their channels. A connection registers once, so a new channel costs nothing. */
export class ListedChannels {
  readonly #owners = new Map<ChannelSource, ConnectionOwner & { describe(): ListedConnection }>();
  readonly #byVhost = new SetsByKey<string, ChannelSource>();
  readonly #byUser = new SetsByKey<string, ChannelSource>();

  add(connection: ChannelSource, owner: ConnectionOwner, describe: () => ListedConnection): void {
    this.#owners.set(connection, { ...owner, describe });
    this.#byVhost.add(owner.vhost, connection);
    this.#byUser.add(owner.user, connection);
  }

  delete(connection: ChannelSource): void {
    const owner = this.#owners.get(connection);
    if (owner === undefined) return;
    this.#owners.delete(connection);
    this.#byVhost.delete(owner.vhost, connection);
    this.#byUser.delete(owner.user, connection);
  }

  get connectionCount(): number {
    return this.#owners.size;
  }

  *countPublishers(): Sliced<number> {
    let count = 0;
    yield* scan([...this.#owners.keys()], (connection) => {
      for (const { hasPublished } of connection.listed()) if (hasPublished) count += 1;
    });
    return count;
  }

  connectionsIn(vhost: string): number {
    return this.#byVhost.get(vhost).size;
  }

  connectionsOf(user: string): number {
    return this.#byUser.get(user).size;
  }

  /** @param user undefined for all */
  channelsOf(user: string | undefined): number {
    let count = 0;
    for (const { size } of user === undefined ? this.#owners.keys() : this.#byUser.get(user)) count += size;
    return count;
  }

  /** Leaves out the connections that have ended, or are still in their handshake. */
  connections(ids: readonly string[]): ListedConnection[] {
    const wanted = new Set(ids);
    return [...this.#owners.values()].map(({ describe }) => describe()).filter(({ id }) => wanted.has(id));
  }

  /** @param vhost undefined for all */
  of(vhost: string | undefined): ListedChannel[] {
    const channels: ListedChannel[] = [];
    for (const [connection, { vhost: each }] of this.#owners) {
      if (each !== (vhost ?? each)) continue;
      for (const channel of connection.listed())
        if (channels.push(channel) >= amqpLimits.listedChannels) return channels;
    }
    return channels;
  }
}
