import { onQueue } from "../../../../../base/access/scoped-rule-names.ts";
import { assert } from "../../../../../base/assert.ts";
import type { QuireError } from "../../../../../base/errors.ts";
import { amqpLimits } from "../../../model/amqp-limits.ts";
import { describeObject, preconditionFailed } from "../../../model/amqp-refusals.ts";
import { type FieldTable, fieldOf, integerOf } from "../../../model/field-table.ts";
import { pack, unpack } from "../../../model/packed.ts";
import { tableBytes } from "../../../model/table-codec.ts";
import { jsonOfTable } from "../../../model/table-json.ts";
import type { AmqpQueue, Delivery, QueueConsumer, Subscription } from "../../../service/amqp-queue.ts";
import type { ListedConsumer } from "../../../service/listed-consumers.ts";
import type { Method } from "../../codec/methods.ts";
import type { ChannelPort } from "../channel-port.ts";
import type { Deliveries } from "./deliveries.ts";
import type { Origin } from "./settlements.ts";
import type { SharedPrefetch, Sharer } from "./shared-prefetch.ts";

/** The state that the consumers of a channel share. */
export interface ConsumerHost {
  readonly port: ChannelPort;
  readonly deliveries: Deliveries;
  readonly shared: SharedPrefetch;
  /** Asks for a call of `offer`, which must not happen within a call of the source. */
  roomChanged(consumer: Consumer): void;
  /** The consumer's tag is free again. */
  cancelled(consumer: Consumer): void;
  /** The consumer is cancelled, and all its deliveries are settled. */
  closed(consumer: Consumer): void;
}

export interface ConsumerOptions {
  readonly queue: AmqpQueue;
  readonly method: Method<"basic.consume">;
  readonly tag: string;
  /** 0 if the consumer has no limit of its own. */
  readonly prefetch: number;
}

/**
 * One `basic.consume`. It outlasts its cancellation until its last delivery is settled, because `basic.cancel` requeues
 * nothing.
 */
export class Consumer implements QueueConsumer, Origin, Sharer {
  readonly tag: string;
  readonly queue: AmqpQueue;
  readonly description: string;
  readonly exclusive: boolean;
  readonly arguments: FieldTable;
  readonly #host: ConsumerHost;
  readonly #noAck: boolean;
  readonly #timeoutMs: number | undefined;
  #prefetch: number;
  #subscription: Subscription | undefined;
  #state: "starting" | "active" | "cancelled" | "closed" = "starting";
  /** A cancellation by the queue that has overtaken `basic.consume-ok`. */
  #cancelledEarly: QuireError | undefined;
  #unwatch: (() => void) | undefined;
  #unlist: (() => void) | undefined;
  #held = 0;
  /** The deliveries since the last `offer` without congestion. */
  #burst = 0;

  /** @throws QuireError PRECONDITION_FAILED */
  constructor(host: ConsumerHost, { queue, method, tag, prefetch }: ConsumerOptions) {
    this.tag = tag;
    this.queue = queue;
    this.description = `${host.port.connection.address} ${tag}`;
    this.exclusive = method.exclusive;
    this.arguments = keptArguments(method.arguments);
    this.#host = host;
    this.#noAck = method.noAck;
    this.#prefetch = prefetch;
    this.#integerArgument("x-priority", Number.NEGATIVE_INFINITY);
    this.#timeoutMs = this.#integerArgument("x-consumer-timeout", 0);
  }

  get source(): Subscription {
    assert(this.#subscription !== undefined, "a consumer has deliveries only after its start");
    return this.#subscription;
  }

  get timeoutMs(): number | undefined {
    return this.#timeoutMs ?? this.queue.rules.consumerTimeoutMs;
  }

  get isInterrupted(): boolean {
    return this.#host.port.connection.isBrokerStopping();
  }

  /** A limit that can change while the consumer runs does not count. */
  get isSerial(): boolean {
    return this.#heldMax() === 1 && !this.#host.port.connection.hasLivePrefetch;
  }

  #heldMax(): number {
    return this.#noAck || this.#prefetch === 0 ? amqpLimits.unacknowledgedMessages : this.#prefetch;
  }

  get hasOwnRoom(): boolean {
    return this.#held < this.#heldMax();
  }

  /**
   * As in RabbitMQ, a consumer without acknowledgements uses none of the shared limit, but waits while it is exhausted.
   *
   * Congestion only stops new credit. A busy connection is congested in most turns, and messages that are on their way
   * would otherwise return each time. Unsent bytes make the room 0 only for a client that is far behind.
   */
  get room(): number {
    const { port, shared } = this.#host;
    if (this.#state !== "active" || port.unsentBytes > amqpLimits.unsentGrantedBytes || shared.isExhausted) return 0;
    const own = Math.min(Math.max(0, this.#heldMax() - this.#held), amqpLimits.deliveriesPerTurn - this.#burst);
    return this.#noAck ? own : Math.min(own, shared.roomOf(this));
  }

  /** Registers the consumer at its queue. Deliveries begin with `start`. */
  async subscribe(): Promise<void> {
    const call = this.#host.port.consumerCall("basic.consume");
    this.#subscription = await this.queue.consume(this, call);
    const needed = onQueue("read", this.queue.spec);
    this.#unwatch = call.whenWithdrawn([needed], (refusal) => this.cancelled(refusal));
    // The watch sees only later changes.
    this.#cancelledEarly ??= call.permissions?.refusal([needed]);
  }

  start(): void {
    const { routing, vhost } = this.#host.port;
    this.#state = "active";
    this.#unlist = routing.amqp.temporary.consumers.add(vhost, () => this.#describe());
    if (!this.#noAck) this.#host.shared.join(this);
    if (this.#cancelledEarly === undefined) this.offer();
    else this.cancelled(this.#cancelledEarly);
  }

  setPrefetch(prefetch: number): void {
    this.#prefetch = prefetch;
    this.#host.roomChanged(this);
  }

  offer(): void {
    if (!this.#host.port.isCongested) this.#burst = 0;
    if (this.#state === "active") this.source.offer();
  }

  deliver(offered: readonly Delivery[]): void {
    const { deliveries, shared } = this.#host;
    const { room } = this;
    const accepted = offered.length <= room ? offered : offered.slice(0, room);
    this.#held += offered.length;
    this.#burst += accepted.length;
    if (!this.#noAck) shared.take(this, offered.length);
    deliveries.send(this, accepted, { consumerTag: this.tag }, this.#noAck);
    for (const surplus of offered.slice(accepted.length)) deliveries.settlements.add(this, surplus, "release");
    this.#host.roomChanged(this);
  }

  freed(count: number): void {
    this.#held -= count;
    if (!this.#noAck) this.#host.shared.free(count);
    if (this.#state === "active") this.#host.roomChanged(this);
    else this.#closeIfSettled();
  }

  lost(error: QuireError): void {
    this.#host.port.fail(error);
  }

  cancelled(error: QuireError): void {
    if (this.#state === "starting") this.#cancelledEarly = error;
    if (this.#state !== "active") return;
    const { port, deliveries } = this.#host;
    if (port.connection.capabilities.has("consumer_cancel_notify"))
      port.send({ kind: "basic.cancel", consumerTag: this.tag, noWait: true });
    // The client would otherwise wait for ever while its queue fills.
    else if (error.reason === "PERMISSION_DENIED") port.fail(error);
    if (port.isOpen) deliveries.settlements.track(this.cancel());
  }

  /** Ends the deliveries at once, and requeues nothing. */
  async cancel(): Promise<void> {
    this.#leave("cancelled");
    this.#host.cancelled(this);
    await this.source.cancel();
    this.#closeIfSettled();
  }

  /** Requeues the unsettled deliveries. */
  close(): void {
    if (this.#state === "closed") return;
    this.#leave("closed");
    this.#host.deliveries.settlements.track(this.source.close());
    this.#host.closed(this);
  }

  #closeIfSettled(): void {
    if (this.#held === 0) this.close();
  }

  #leave(state: "cancelled" | "closed"): void {
    this.#state = state;
    this.#unwatch?.();
    this.#unlist?.();
    this.#host.shared.leave(this);
  }

  #describe(): ListedConsumer {
    const { routing, vhost, connection, id } = this.#host.port;
    const { tag, exclusive, timeoutMs = 0 } = this;
    return {
      queue: { vhost, name: this.queue.spec.name },
      tag,
      noAck: this.#noAck,
      exclusive,
      prefetch: this.#prefetch,
      timeoutMs,
      nodeId: routing.view.self,
      address: connection.address,
      connectionId: connection.listedId(),
      channel: id,
      user: connection.user,
      arguments: jsonOfTable(this.arguments),
    };
  }

  #integerArgument(name: string, min: number): number | undefined {
    const field = fieldOf(this.arguments, name);
    const value = integerOf(field);
    if (field === undefined || (value !== undefined && value >= min)) return value;
    const { spec } = this.queue;
    throw preconditionFailed(
      `invalid arg '${name}' for ${describeObject("queue", spec)}: ` +
        `expected an integer${min === 0 ? " of at least 0" : ""}`,
      spec,
    );
  }
}

const USED_ARGUMENTS = ["x-priority", "x-consumer-timeout", "x-stream-offset"];

/**
 * Returns a small copy, because a consumer lives long, and the table keeps a read buffer in memory.
 *
 * @throws QuireError PRECONDITION_FAILED
 */
function keptArguments(given: FieldTable): FieldTable {
  const limit = amqpLimits.consumerArgumentsBytes;
  const kept = tableBytes(given) <= limit ? given : given.filter(([name]) => USED_ARGUMENTS.includes(name));
  if (tableBytes(kept) <= limit) return unpack(pack({ arguments: kept })).arguments;
  throw preconditionFailed(
    `the arguments ${USED_ARGUMENTS.join(", ")} have ${tableBytes(kept)} bytes; the limit is ${limit}`,
  );
}
