import type { ChannelPort } from "./channel-port.ts";

/** Numbers the messages of a channel in confirm mode, and reports their outcomes in as few frames as possible. */
export class Confirms {
  readonly #port: Pick<ChannelPort, "send">;
  /** In rising order. */
  readonly #open = new Set<number>();
  #acked: number[] = [];
  #last = 0;
  /** The highest tag that was refused or confirmed before an earlier one. */
  #highestEarly = 0;

  constructor(port: Pick<ChannelPort, "send">) {
    this.#port = port;
  }

  get unconfirmed(): number {
    return this.#open.size;
  }

  next(): number {
    this.#open.add(++this.#last);
    return this.#last;
  }

  /** The ack leaves with the next `flush`. */
  ack(tag: number): void {
    this.#open.delete(tag);
    this.#acked.push(tag);
  }

  nack(deliveryTag: number): void {
    this.#open.delete(deliveryTag);
    this.#highestEarly = Math.max(this.#highestEarly, deliveryTag);
    this.#port.send({ kind: "basic.nack", deliveryTag, multiple: false, requeue: false });
  }

  /**
   * A slow queue does not delay the confirms of others. An ack of several tags never passes a tag that was answered
   * early: amqp091-go would take it for an ack of that tag too, even after a nack.
   */
  flush(): void {
    if (this.#acked.length === 0) return;
    const acked = this.#acked.sort((a, b) => a - b);
    this.#acked = [];
    const [lowestOpen = Number.POSITIVE_INFINITY] = this.#open;
    const isShared = (tag: number | undefined): boolean =>
      tag !== undefined && tag > this.#highestEarly && tag < lowestOpen;
    acked.forEach((deliveryTag, at) => {
      if (isShared(deliveryTag) && isShared(acked[at + 1])) return;
      this.#port.send({ kind: "basic.ack", deliveryTag, multiple: isShared(deliveryTag) && isShared(acked[at - 1]) });
    });
    const highest = acked.at(-1) as number;
    if (highest > lowestOpen) this.#highestEarly = Math.max(this.#highestEarly, highest);
  }
}
