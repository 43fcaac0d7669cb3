import { amqpLimits } from "../../model/amqp-limits.ts";
import { preconditionFailed } from "../../model/amqp-refusals.ts";
import type { AmqpMessage } from "../../model/message.ts";
import { decodedBytes, tableBytes } from "../../model/table-codec.ts";
import type { Published } from "../../service/amqp-queue.ts";
import type { Target } from "../../service/crossing/subscribers-target.ts";
import { copyFor, type RoutedMessage } from "../../service/publish.ts";
import type { ChannelPort } from "./channel-port.ts";

/** The memory of a copy besides its bytes. */
const OBJECT_BYTES = 200;

/** The open transaction of a channel. The consuming part keeps its acks. */
export class Transaction {
  readonly #port: ChannelPort;
  #copies = new Map<Target, Published[]>();
  #returns: AmqpMessage[] = [];
  #bytes = 0;
  #wasBehind = false;
  #lastBuffer: ArrayBufferLike | undefined;

  constructor(port: ChannelPort) {
    this.#port = port;
  }

  /** @throws QuireError PRECONDITION_FAILED, THROTTLED */
  add(routed: RoutedMessage, isMandatory: boolean): void {
    const { message, queues } = routed;
    if (queues.length === 0 && !isMandatory) return;
    this.#reserve(message, Math.max(1, queues.length));
    this.#wasBehind ||= routed.wasBehind === true || !this.#port.routing.amqp.topology.isCurrent;
    if (queues.length === 0) this.#returns.push(message);
    for (const queue of queues) {
      const copies = this.#copies.getOrInsert(queue, []);
      copies.push(copyFor(routed, queue));
    }
  }

  /** Returns the mandatory messages that had no queue. @throws QuireError as `AmqpTransactions.commit` */
  async commit(): Promise<readonly AmqpMessage[]> {
    const { routing, parts } = this.#port;
    const returns = this.#returns;
    const taken = parts.consuming.takeSettlements();
    const jobs = taken.settlements.flatMap(({ source, deliveries, disposition }) =>
      disposition === "ack" ? (source.progressOf?.(deliveries) ?? []) : [],
    );
    try {
      await routing.amqp.transactions.commit(this.#copies, jobs, this.#port.publishCall(), this.#wasBehind);
    } finally {
      this.discard();
    }
    await taken.commit();
    return returns;
  }

  rollback(): void {
    this.#port.parts.consuming.takeSettlements().rollback();
    this.discard();
  }

  discard(): void {
    this.#port.routing.amqp.transactions.reserve(-this.#bytes);
    this.#copies = new Map();
    this.#returns = [];
    this.#bytes = 0;
    this.#wasBehind = false;
    this.#lastBuffer = undefined;
  }

  /** A small message keeps the whole buffer in which it arrived. At the commit, each queue gets a copy of the body. */
  #reserve({ body, properties, copies: keys }: AmqpMessage, copies: number): void {
    const kept = body.buffer === this.#lastBuffer ? 0 : body.buffer.byteLength - body.length;
    const tables = keys === undefined ? (properties.headers ?? []) : [...(properties.headers ?? []), ...keys];
    const bytes = kept + decodedBytes(tables) + copies * (body.length + OBJECT_BYTES + tableBytes(tables));
    const limit = amqpLimits.transactionBytes;
    if (this.#bytes + bytes > limit)
      throw preconditionFailed(
        `the transaction would hold ${this.#bytes + bytes} bytes; the limit is ${limit}: commit more often`,
      );
    this.#port.routing.amqp.transactions.reserve(bytes);
    this.#bytes += bytes;
    this.#lastBuffer = body.buffer;
  }
}
