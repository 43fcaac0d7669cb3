import type { ListedChannel } from "../../service/listed-channels.ts";
import { Channel, type ChannelHost } from "../channel/channel.ts";
import { type Frame, FrameType } from "../codec/frames.ts";
import type { Method } from "../codec/methods.ts";
import { AmqpException } from "../reply-codes.ts";

/** The channels of one connection, by their numbers. */
export class Channels {
  readonly #host: ChannelHost;
  readonly #channelMax: number;
  readonly #channels = new Map<number, Channel>();
  /** The channels that have got frames since the last `flush`. */
  readonly #touched = new Set<Channel>();

  constructor(host: Omit<ChannelHost, "removed">, channelMax: number) {
    this.#host = { ...host, removed: (id) => void this.#channels.delete(id) };
    this.#channelMax = channelMax;
  }

  get size(): number {
    return this.#channels.size;
  }

  *listed(): Iterable<ListedChannel> {
    const {
      vhost,
      routing,
      connection: { address, user, listedId },
    } = this.#host;
    for (const { id, parts, isOpen } of this.#channels.values()) {
      if (isOpen)
        yield {
          vhost,
          nodeId: routing.view.self,
          address,
          connectionId: listedId(),
          user,
          channel: id,
          ...parts.consuming.status,
          ...parts.publishing.status,
        };
    }
  }

  /** @param method undefined for content @throws AmqpException */
  receive(frame: Frame, method: Method | undefined): void {
    const channel = this.#channels.get(frame.channel);
    if (channel === undefined) return this.#withoutChannel(frame, method);
    this.#touched.add(channel);
    if (method === undefined) channel.receiveContent(frame);
    else channel.receiveMethod(method);
  }

  flush(): void {
    for (const channel of this.#touched) {
      this.#touched.delete(channel);
      channel.flush();
    }
  }

  resume(): void {
    for (const channel of this.#inTurn()) channel.resume();
  }

  drained(): void {
    for (const channel of this.#inTurn()) channel.drained();
  }

  mute(): void {
    for (const channel of this.#channels.values()) channel.mute();
  }

  async finish(): Promise<void> {
    await Promise.all([...this.#channels.values()].map((channel) => channel.finish()));
  }

  abort(): void {
    for (const channel of this.#channels.values()) channel.abort();
  }

  /** Each call begins with another channel, because the first may use up all room. */
  #inTurn(): Channel[] {
    const channels = [...this.#channels.values()];
    const [first] = channels;
    if (first !== undefined && this.#channels.delete(first.id)) this.#channels.set(first.id, first);
    return channels;
  }

  #withoutChannel({ type, channel: id }: Frame, method: Method | undefined): void {
    const { output } = this.#host;
    // If both sides close a channel at once, the rest of the handshake arrives after its end.
    if (method?.kind === "channel.close-ok") return;
    if (method?.kind === "channel.close") return output.send(id, { kind: "channel.close-ok" });
    if (type !== FrameType.method)
      throw new AmqpException(
        "UNEXPECTED_FRAME",
        `expected method frame, got content on the closed channel ${id} instead`,
      );
    if (method?.kind !== "channel.open") throw new AmqpException("CHANNEL_ERROR", "expected 'channel.open'");
    // As in RabbitMQ, the limit is one of open channels, whatever their numbers are.
    if (this.#channels.size >= this.#channelMax)
      throw new AmqpException(
        "NOT_ALLOWED",
        `the connection has ${this.#channelMax} channels, which is the negotiated channel_max; open another connection`,
      );
    this.#channels.set(id, new Channel(id, this.#host));
    const { counters } = this.#host.routing.amqp;
    if (counters !== undefined) counters.opened.channels += 1;
    output.send(id, { kind: "channel.open-ok" });
  }
}
