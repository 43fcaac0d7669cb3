import type { AmqpMessage } from "../../../model/message.ts";
import type { Delivery, Disposition } from "../../../service/amqp-queue.ts";
import type { ChannelPort, TakenSettlements } from "../channel-port.ts";
import { fitHeaders } from "./fit-headers.ts";
import { OverdueWatch } from "./overdue-watch.ts";
import { type Origin, Settlements } from "./settlements.ts";
import { type Held, Unacknowledged } from "./unacknowledged.ts";

/** How a message reaches the client: with `basic.deliver`, or with `basic.get-ok`. */
export type Envelope = { readonly consumerTag: string } | { readonly messageCount: number };

/** Sends the messages of a channel under their delivery tags, and holds them until they are settled. */
export class Deliveries {
  readonly settlements = new Settlements();
  readonly #port: ChannelPort;
  readonly #unacknowledged = new Unacknowledged();
  readonly #overdue: OverdueWatch;
  /**
   * Deliveries that need no acknowledgement, until they are written to the socket. They are settled only then, so a
   * broker that dies earlier loses nothing. A closing channel settles them in any case, because the client may have
   * seen them.
   */
  #unwritten: { readonly origin: Origin; readonly deliveries: readonly Delivery[] }[] = [];
  /** The results of the open transaction. Undefined unless the channel is transactional. */
  #buffered: { readonly held: Held; readonly disposition: Disposition }[] | undefined;
  #lastTag = 0;
  #hasShortened = false;

  constructor(port: ChannelPort) {
    this.#port = port;
    this.#overdue = new OverdueWatch(port, this.#unacknowledged);
  }

  get unacknowledgedCount(): number {
    return this.#unacknowledged.size;
  }

  sendMessage(whole: AmqpMessage, redelivered: boolean, envelope: Envelope): void {
    const { exchange, routingKey } = whole;
    const message = fitHeaders(whole, this.#port.connection.frameMax);
    if (message !== whole || whole.isShortened) this.#noteShortened(message !== whole);
    const deliveryTag = ++this.#lastTag;
    this.#port.sendContent(
      "consumerTag" in envelope
        ? { kind: "basic.deliver", consumerTag: envelope.consumerTag, deliveryTag, redelivered, exchange, routingKey }
        : { kind: "basic.get-ok", deliveryTag, redelivered, exchange, routingKey, messageCount: envelope.messageCount },
      message,
    );
  }

  #noteShortened(exceedsFrame: boolean): void {
    const { metrics, logger, vhost, connection } = this.#port;
    metrics.counter("quire_shortened_deliveries_total", { protocol: "amqp" }).add();
    if (this.#hasShortened || !exceedsFrame) return;
    this.#hasShortened = true;
    logger.warn(
      { vhost, address: connection.address, frameMax: connection.frameMax },
      "left out headers that exceed the frame_max of a consumer",
    );
  }

  /** If the channel closes meanwhile, the rest stays with the source, which requeues it. */
  send(origin: Origin, deliveries: readonly Delivery[], envelope: Envelope, noAck: boolean): void {
    const sinceMs = this.#port.routing.clock.monotonicMs();
    let sent = 0;
    if (!noAck) this.#overdue.watch(origin);
    for (const delivery of deliveries) {
      if (!this.#port.isOpen) break;
      this.sendMessage(delivery.message, delivery.redelivered, envelope);
      sent += 1;
      delivery.sent?.();
      if (!noAck) this.#unacknowledged.add({ tag: this.#lastTag, origin, delivery, sinceMs });
    }
    if (noAck) this.#unwritten.push({ origin, deliveries: deliveries.slice(0, sent) });
    const { counters } = this.#port.routing.amqp;
    if (counters === undefined) return;
    counters.delivered.add(sent);
    counters["consumerTag" in envelope ? "consumed" : "got"][noAck ? "auto" : "manual"].add(sent);
    counters.redelivered.add(deliveries.slice(0, sent).filter(({ redelivered }) => redelivered).length);
  }

  /** Acknowledges the deliveries that the client does not acknowledge. */
  written(): void {
    for (const { origin, deliveries } of this.#unwritten)
      for (const delivery of deliveries) this.settlements.add(origin, delivery, "ack");
    this.#unwritten = [];
  }

  /** @throws QuireError PRECONDITION_FAILED for an unknown tag, also in a transaction */
  settle(tag: number, multiple: boolean, disposition: Disposition): void {
    const taken = this.#unacknowledged.take(tag, multiple);
    if (disposition === "ack") this.#port.routing.amqp.counters?.acknowledged.add(taken.length);
    for (const held of taken) {
      if (this.#buffered === undefined) this.settlements.add(held.origin, held.delivery, disposition);
      else this.#buffered.push({ held, disposition });
    }
  }

  /** This is not part of a transaction, and leaves out the deliveries that one has settled. */
  requeueAll(): void {
    for (const { origin, delivery } of this.#unacknowledged.take(0, true))
      this.settlements.add(origin, delivery, "requeue");
  }

  beginTransaction(): void {
    this.#buffered ??= [];
  }

  takeSettlements(): TakenSettlements {
    const taken = this.#buffered?.splice(0) ?? [];
    const groups = new Map<Origin, Map<Disposition, Delivery[]>>();
    for (const { held, disposition } of taken) {
      const ofOrigin = groups.get(held.origin) ?? new Map<Disposition, Delivery[]>();
      const deliveries = ofOrigin.get(disposition) ?? [];
      deliveries.push(held.delivery);
      groups.set(held.origin, ofOrigin.set(disposition, deliveries));
    }
    return {
      settlements: [...groups].flatMap(([{ source }, ofOrigin]) =>
        [...ofOrigin].map(([disposition, deliveries]) => ({ source, deliveries, disposition })),
      ),
      commit: async () => {
        for (const { held, disposition } of taken) this.settlements.add(held.origin, held.delivery, disposition);
        await this.settlements.settled();
      },
      rollback: () => {
        for (const { held } of taken) this.#unacknowledged.add(held);
        for (const origin of groups.keys()) this.#overdue.watch(origin);
      },
    };
  }

  /** Passes on the last results. The sources requeue the rest when they close. */
  close(): void {
    this.#overdue.stop();
    this.written();
    this.settlements.flush();
  }
}
