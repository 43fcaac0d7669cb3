import type { QuireError } from "../../../../base/errors.ts";
import { delay } from "../../../../base/waiting.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { amqpQueueNotFound } from "../../model/amqp-refusals.ts";
import { recordOfMessage } from "../../model/message-record.ts";
import type { Published, Refusals } from "../../service/amqp-queue.ts";
import type { Target } from "../../service/crossing/subscribers-target.ts";
import { copyFor, type RoutedMessage } from "../../service/publish.ts";
import { publishInTurns } from "../../service/publish-in-turns.ts";
import { refuseAll } from "../../service/topic-publish.ts";
import type { Topology } from "../../service/topology-port.ts";
import type { ChannelPort } from "./channel-port.ts";

interface BatcherPort extends Pick<ChannelPort, "hold" | "isOpen"> {
  readonly connection: Pick<ChannelPort["connection"], "unconfirmed" | "lane">;
  readonly routing: Pick<ChannelPort["routing"], "clock"> & {
    readonly amqp: { readonly topology: Pick<Topology, "isCurrent" | "queue"> };
  };
}

export interface BatcherEvents {
  /** All queues of a message have answered. `refusal` is the first of their refusals. */
  finished(tag: number, refusal: Refusal | undefined): void;
  /** Follows the `finished` calls that belong together. */
  flush(): void;
}

export interface Refusal {
  readonly queue: Target;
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
  /** Whether this broker may have missed a change when it routed the message. */
  readonly wasBehind: boolean;
}

/** An estimate of the memory of a waiting message apart from its body. */
const MESSAGE_BYTES = 512;

/**
 * Takes the messages of a channel to their queues, in one batch for each queue. Many queues take several turns, and
 * the messages that arrive meanwhile join the batches that still wait. It keeps the messages that meet a full disk, and
 * blocks the publisher.
 */
export class PublishBatcher {
  readonly #port: BatcherPort;
  readonly #events: BatcherEvents;
  /** The copies that are not sent yet. A queue is never both here and in `#parked`. */
  readonly #batches = new Map<Target, Copy[]>();
  /** The copies that wait for disk space, with the refusal that they get if they cannot wait any longer. */
  readonly #parked = new Map<Target, { readonly copies: Copy[]; readonly error: QuireError }>();
  readonly #sending = new Set<Promise<void>>();
  /** Present while `#batches` are sent in turns. */
  #draining: Promise<void> | undefined;
  #retrying: Promise<void> | undefined;
  #sequence = 0;
  /** The copies since the last `flush`. */
  #routedCopies = 0;
  /** The messages since `#draining` began. */
  #joinedBytes = 0;

  constructor(port: BatcherPort, events: BatcherEvents) {
    this.#port = port;
    this.#events = events;
  }

  /** The message must have a queue. */
  add(routed: RoutedMessage, tag: number): void {
    const { message, queues, delayed } = routed;
    const pending: PendingPublish = {
      tag,
      memoryBytes: this.#port.connection.unconfirmed.add(routed),
      open: routed.queues.length,
      refusal: undefined,
    };
    const sequence = this.#sequence++;
    const isShared = queues.length > 1 && queues.some(({ kind }) => kind !== "temporary");
    const record = isShared ? recordOfMessage(message) : undefined;
    const wasBehind = routed.wasBehind === true || !this.#port.routing.amqp.topology.isCurrent;
    const common: Copy = { message, delayMs: 0, isConfirmed: tag > 0, record, pending, sequence, wasBehind };
    for (const queue of queues) {
      const copy = delayed.has(queue) ? { ...common, ...copyFor(routed, queue), record: undefined } : common;
      const batch = this.#parked.get(queue)?.copies ?? this.#batches.get(queue);
      if (batch === undefined) this.#batches.set(queue, [copy]);
      else batch.push(copy);
    }
    this.#pace(routed);
  }

  flush(call: SessionCall): void {
    this.#routedCopies = 0;
    if (this.#draining !== undefined || this.#batches.size === 0) return;
    const { lane } = this.#port.connection;
    const draining = publishInTurns(this.#batches, { call, lane }, (queue, copies) => this.#send(queue, copies, call));
    this.#draining = draining?.then(() => {
      this.#draining = undefined;
      this.#joinedBytes = 0;
      this.flush(call);
    });
  }

  /** Call `flush` first. */
  settled(): Promise<void> | undefined {
    if (this.#sending.size === 0 && (this.#draining ?? this.#retrying) === undefined) return undefined;
    return this.#answers().then(() => this.#retrying);
  }

  async #answers(): Promise<void> {
    while (this.#draining !== undefined) await this.#draining;
    await Promise.all(this.#sending);
  }

  /** Pauses the publisher after a step of routing, and when enough messages have joined the waiting batches. */
  #pace({ message, queues }: RoutedMessage): void {
    this.#routedCopies += queues.length;
    if (this.#routedCopies >= amqpLimits.routedCopiesPerStep) this.#port.hold(this.#port.connection.lane.turn());
    if (this.#draining === undefined) return;
    this.#joinedBytes += MESSAGE_BYTES + message.body.length;
    if (this.#joinedBytes >= amqpLimits.joiningBytes) this.#port.hold(this.#draining);
  }

  #send(queue: Target, copies: readonly Copy[], call: SessionCall): void {
    // The batch may have been parked while it waited for its turn.
    if (this.#batches.get(queue) !== copies) return;
    this.#batches.delete(queue);
    const sending = this.#publish(queue, copies, call).then((refusals) => {
      this.#sending.delete(sending);
      copies.forEach((copy, position) => {
        this.#answered(queue, copy, refusals.get(position), call);
      });
      this.#events.flush();
    });
    this.#sending.add(sending);
    const backlog = this.#batches.size === 0 ? queue.backlog(call) : undefined;
    if (backlog !== undefined) this.#port.hold(backlog);
  }

  /** As in `publishToTopic`, a deletion that this broker may have missed when it routed does not excuse a loss. */
  #publish(queue: Target, copies: readonly Copy[], call: SessionCall): Promise<Refusals> {
    if (queue.kind === "subscribers") return queue.publish(copies, call);
    const mayBeStale = queue.kind !== "temporary" && copies.some(({ wasBehind }) => wasBehind);
    return mayBeStale && this.#port.routing.amqp.topology.queue(queue.spec) !== queue
      ? Promise.resolve(refuseAll(copies.keys(), amqpQueueNotFound(queue.spec)))
      : queue.publish(copies, call);
  }

  #answered(queue: Target, copy: Copy, error: QuireError | undefined, call: SessionCall): void {
    if (error?.reason === "DISK_FULL" && this.#port.isOpen) return this.#park(queue, copy, error, call);
    const parked = this.#parked.get(queue);
    // Space became free between two batches. Another attempt with the earlier messages would break the order.
    if (error === undefined && parked?.copies.some(({ sequence }) => sequence < copy.sequence) === true) {
      this.#parked.delete(queue);
      for (const each of parked.copies) this.#finish(queue, each, parked.error);
    }
    this.#finish(queue, copy, error);
  }

  #finish(queue: Target, { pending }: Copy, error: QuireError | undefined): void {
    if (error !== undefined) pending.refusal ??= { queue, error };
    if (--pending.open > 0) return;
    this.#port.connection.unconfirmed.remove(pending.memoryBytes);
    this.#events.finished(pending.tag, pending.refusal);
  }

  #park(queue: Target, copy: Copy, error: QuireError, call: SessionCall): void {
    const parked = this.#parked.getOrInsertComputed(queue, () => ({ copies: [], error }));
    parked.copies.push(copy);
    for (const later of this.#batches.get(queue) ?? []) parked.copies.push(later);
    this.#batches.delete(queue);
    if (this.#retrying !== undefined) return;
    this.#retrying = this.#retry(call);
    this.#port.hold(this.#retrying, "low on disk");
  }

  async #retry(call: SessionCall): Promise<void> {
    while (this.#parked.size > 0) {
      await delay(this.#port.routing.clock, amqpLimits.fullDiskRetryMs);
      await this.#answers();
      for (const [queue, { copies }] of this.#parked) this.#batches.set(queue, copies.sort(bySequence));
      this.#parked.clear();
      this.flush(call);
      await this.#answers();
    }
    this.#retrying = undefined;
  }
}

const bySequence = (a: Copy, b: Copy): number => a.sequence - b.sequence;
