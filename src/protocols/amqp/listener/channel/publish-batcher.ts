import type { QuireError } from "../../../../base/errors.js";
import { delay } from "../../../../base/waiting.js";
import type { SessionCall } from "../../../../server/security/session-call.js";
import { amqpLimits } from "../../model/amqp-limits.js";
import type { AmqpQueue, Published } from "../../service/amqp-queue.js";
import { copyFor, type RoutedMessage } from "../../service/publish.js";
import type { ChannelPort } from "./channel-port.js";

interface BatcherPort extends Pick<ChannelPort, "hold" | "isOpen"> {
  readonly connection: Pick<ChannelPort["connection"], "unconfirmed">;
  readonly routing: Pick<ChannelPort["routing"], "clock">;
}

export interface BatcherEvents {
  /** All queues of a message have answered. `refusal` is the first of their refusals. */
  finished(tag: number, refusal: Refusal | undefined): void;
  /** Follows the `finished` calls that belong together. */
  flush(): void;
}

export interface Refusal {
  readonly queue: AmqpQueue;
  readonly error: QuireError;
}

interface PendingPublish {
  readonly tag: number;
  readonly memoryBytes: number;
  open: number;
  refusal: Refusal | undefined;
}

interface Copy extends Published {
  readonly pending: PendingPublish;
  readonly sequence: number;
}

/**
 * Takes the messages of a channel to their queues, in one batch for each queue and turn. It keeps those that meet a
 * full disk, and blocks the publisher.
 */
export class PublishBatcher {
  readonly #port: BatcherPort;
  readonly #events: BatcherEvents;
  readonly #batches = new Map<AmqpQueue, Copy[]>();
  readonly #sending = new Set<Promise<void>>();
  /** The copies that wait for disk space, with the refusal that they get if they cannot wait any longer. */
  readonly #parked = new Map<AmqpQueue, { readonly copies: Copy[]; readonly error: QuireError }>();
  #retrying: Promise<void> | undefined;
  #sequence = 0;

  constructor(port: BatcherPort, events: BatcherEvents) {
    this.#port = port;
    this.#events = events;
  }

  /** The message must have a queue. */
  add(routed: RoutedMessage, tag: number): void {
    const pending: PendingPublish = {
      tag,
      memoryBytes: this.#port.connection.unconfirmed.add(routed),
      open: routed.queues.length,
      refusal: undefined,
    };
    const sequence = this.#sequence++;
    for (const queue of routed.queues) {
      const { message, delayMs } = copyFor(routed, queue);
      const copy = { message, delayMs, pending, sequence };
      const batch = this.#parked.get(queue)?.copies ?? this.#batches.get(queue);
      if (batch === undefined) this.#batches.set(queue, [copy]);
      else batch.push(copy);
    }
  }

  flush(call: SessionCall): void {
    for (const [queue, copies] of this.#batches) this.#send(queue, copies, call);
    this.#batches.clear();
  }

  /** Call `flush` first. */
  settled(): Promise<void> | undefined {
    if (this.#sending.size === 0 && this.#retrying === undefined) return undefined;
    return Promise.all(this.#sending).then(() => this.#retrying);
  }

  #send(queue: AmqpQueue, copies: readonly Copy[], call: SessionCall): void {
    const sending = queue.publish(copies, call).then((refusals) => {
      this.#sending.delete(sending);
      copies.forEach((copy, position) => {
        this.#answered(queue, copy, refusals.get(position), call);
      });
      this.#events.flush();
    });
    this.#sending.add(sending);
    const backlog = queue.backlog(call);
    if (backlog !== undefined) this.#port.hold(backlog);
  }

  #answered(queue: AmqpQueue, copy: Copy, error: QuireError | undefined, call: SessionCall): void {
    if (error?.reason === "DISK_FULL" && this.#port.isOpen) return this.#park(queue, copy, error, call);
    const parked = this.#parked.get(queue);
    // Space became free between two batches. Another attempt with the earlier messages would break the order.
    if (error === undefined && parked?.copies.some(({ sequence }) => sequence < copy.sequence) === true) {
      this.#parked.delete(queue);
      for (const each of parked.copies) this.#finish(queue, each, parked.error);
    }
    this.#finish(queue, copy, error);
  }

  #finish(queue: AmqpQueue, { pending }: Copy, error: QuireError | undefined): void {
    if (error !== undefined) pending.refusal ??= { queue, error };
    if (--pending.open > 0) return;
    this.#port.connection.unconfirmed.remove(pending.memoryBytes);
    this.#events.finished(pending.tag, pending.refusal);
  }

  #park(queue: AmqpQueue, copy: Copy, error: QuireError, call: SessionCall): void {
    const parked = this.#parked.get(queue) ?? { copies: [], error };
    this.#parked.set(queue, parked);
    parked.copies.push(copy);
    if (this.#retrying !== undefined) return;
    this.#retrying = this.#retry(call);
    this.#port.hold(this.#retrying, "low on disk");
  }

  async #retry(call: SessionCall): Promise<void> {
    while (this.#parked.size > 0) {
      await delay(this.#port.routing.clock, amqpLimits.fullDiskRetryMs);
      await Promise.all(this.#sending);
      const parked = [...this.#parked];
      this.#parked.clear();
      for (const [queue, { copies }] of parked) this.#send(queue, copies.sort(bySequence), call);
      await Promise.all(this.#sending);
    }
    this.#retrying = undefined;
  }
}

const bySequence = (a: Copy, b: Copy): number => a.sequence - b.sequence;
