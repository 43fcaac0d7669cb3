import { preconditionFailed } from "../../../../base/amqp/amqp-refusals.js";
import type { AmqpMessage } from "../../../../base/amqp/message.js";
import type { Delivery, Disposition } from "../../../../routing/amqp/amqp-queue.js";
import { headerFrameBytes } from "../../codec/content-header.js";
import type { ChannelPort, TakenSettlements } from "../channel-port.js";
import { OverdueWatch } from "./overdue-watch.js";
import { type Origin, Settlements } from "./settlements.js";
import { type Held, Unacknowledged } from "./unacknowledged.js";

/** How a message reaches the client: with `basic.deliver`, or with `basic.get-ok`. */
export type Envelope = { readonly consumerTag: string } | { readonly messageCount: number };

/** Sends the messages of a channel under their delivery tags, and holds them until they are settled. */
export class Deliveries {
  readonly settlements = new Settlements();
  readonly #port: ChannelPort;
  readonly #unacknowledged = new Unacknowledged();
  readonly #overdue: OverdueWatch;
  /** Deliveries that need no acknowledgement, until they are written to the socket. */
  #unwritten: { readonly origin: Origin; readonly deliveries: readonly Delivery[] }[] = [];
  /** The results of the open transaction. Undefined unless the channel is transactional. */
  #buffered: { readonly held: Held; readonly disposition: Disposition }[] | undefined;
  #lastTag = 0;

  constructor(port: ChannelPort) {
    this.#port = port;
    this.#overdue = new OverdueWatch(port, this.#unacknowledged);
  }

  /** Returns false if the message has closed the channel instead. */
  sendMessage(message: AmqpMessage, redelivered: boolean, envelope: Envelope): boolean {
    const { exchange, routingKey, properties } = message;
    const { frameMax } = this.#port.connection;
    // Without a table, the properties fit into the smallest frame.
    if (properties.headers !== undefined && headerFrameBytes(properties) > frameMax) {
      const problem = `the properties of a message need a frame of ${headerFrameBytes(properties)} bytes; the limit is ${frameMax}`;
      this.#port.fail(preconditionFailed(`${problem}; connect with a larger frame_max`));
      return false;
    }
    const deliveryTag = ++this.#lastTag;
    this.#port.sendContent(
      "consumerTag" in envelope
        ? { kind: "basic.deliver", consumerTag: envelope.consumerTag, deliveryTag, redelivered, exchange, routingKey }
        : { kind: "basic.get-ok", deliveryTag, redelivered, exchange, routingKey, messageCount: envelope.messageCount },
      message,
    );
    return true;
  }

  /** If the channel closes meanwhile, the rest stays with the source, which requeues it. */
  send(origin: Origin, deliveries: readonly Delivery[], envelope: Envelope, noAck: boolean): void {
    const sinceMs = this.#port.routing.clock.monotonicMs();
    let sent = 0;
    if (!noAck) this.#overdue.watch(origin);
    for (const delivery of deliveries) {
      if (!this.#port.isOpen || !this.sendMessage(delivery.message, delivery.redelivered, envelope)) break;
      sent += 1;
      delivery.sent?.();
      if (!noAck) this.#unacknowledged.add({ tag: this.#lastTag, origin, delivery, sinceMs });
    }
    if (noAck) this.#unwritten.push({ origin, deliveries: deliveries.slice(0, sent) });
  }

  /** Acknowledges the deliveries that the client does not acknowledge. */
  written(): void {
    for (const { origin, deliveries } of this.#unwritten) for (const delivery of deliveries) this.settlements.add(origin, delivery, "ack");
    this.#unwritten = [];
  }

  /** @throws QuireError PRECONDITION_FAILED for an unknown tag, also in a transaction */
  settle(tag: number, multiple: boolean, disposition: Disposition): void {
    for (const held of this.#unacknowledged.take(tag, multiple)) {
      if (this.#buffered === undefined) this.settlements.add(held.origin, held.delivery, disposition);
      else this.#buffered.push({ held, disposition });
    }
  }

  /** This is not part of a transaction, and leaves out the deliveries that one has settled. */
  requeueAll(): void {
    for (const { origin, delivery } of this.#unacknowledged.take(0, true)) this.settlements.add(origin, delivery, "requeue");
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
      settlements: [...groups].flatMap(([{ source }, ofOrigin]) => [...ofOrigin].map(([disposition, deliveries]) => ({ source, deliveries, disposition }))),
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
