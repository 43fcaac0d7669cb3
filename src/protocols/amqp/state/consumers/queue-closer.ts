import { toQuireError } from "../../../../base/errors.ts";
import type { Timer } from "../../../../base/ports.ts";
import type { DispatcherGroup } from "../../../../core/broker/queues/dispatch/dispatcher-group.ts";
import type { LedQueuePartition } from "../../../../core/broker/queues/leader/led-partition.ts";
import type { PartitionAnswer, PartitionRequest } from "../../../../core/broker/queues/queues-port.ts";
import type { Closure, ServedGroupState } from "../../../../core/broker/queues/state/served-group-state.ts";

/** The time after which the leader deletes a closed queue itself, because the broker that has asked may have failed. */
const FALLBACK_MS = 2_000;

/** The parts of a led queue that decide whether it may end. */
export interface EndingParts {
  readonly partition: LedQueuePartition;
  readonly group: DispatcherGroup;
  readonly state: ServedGroupState;
  delayLeftMs(end: number): number;
  countOwedLetters(end: number): Promise<number> | undefined;
}

/**
 * Decides a deletion with `if-empty` or `if-unused` in the queue's own log, where it has an order with every message
 * and consumer. The step `close` is final: the queue admits nothing afterwards, and the metadata follows. A queue that
 * could open again would need a way to stop a late deletion.
 */
export class QueueCloser {
  readonly #parts: EndingParts;
  #decisions = 0;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(parts: EndingParts) {
    this.#parts = parts;
  }

  /** Whether new messages, consumers and declarations must wait. */
  get isClosing(): boolean {
    return this.#decisions > 0 || this.#parts.state.closure !== undefined;
  }

  async decide(
    request: PartitionRequest<"close">,
    count: () => Promise<PartitionAnswer<"count">>,
  ): Promise<PartitionAnswer<"close">> {
    const { replica, services, writer } = this.#parts.partition;
    // Most refusals need not hold up the publishers.
    const early = await this.#judge(request, count);
    if (typeof early === "string") return early;
    this.#decisions += 1;
    try {
      services.proposeWaiting(replica);
      // This step changes nothing. When it is applied, so are all admitted batches and consumers.
      await writer.write({ kind: "serve-amqp", group: request.group });
      const closure = await this.#judge(request, count);
      if (typeof closure !== "string") await this.close(closure);
      return closure;
    } finally {
      this.#decisions -= 1;
    }
  }

  /** Writes the decision. The queue is then deleted, even if the caller fails or the rules change. */
  async close(closure: Closure): Promise<void> {
    const { partition, group, state } = this.#parts;
    if (state.closure === undefined) await partition.writer.write({ kind: "close", group: group.info.id, closure });
    this.#deleteLater();
  }

  /** Completes the deletion that an earlier leader has decided, if there is one. */
  start(): void {
    this.#deleteLater();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /**
   * A message is delayed, then ready, and then a dead letter. The checks have that order, so none slips between them.
   */
  async #judge(
    { ifUnused, ifEmpty }: PartitionRequest<"close">,
    count: () => Promise<PartitionAnswer<"count">>,
  ): Promise<PartitionAnswer<"close">> {
    const { partition, state, delayLeftMs, countOwedLetters } = this.#parts;
    const hasDelayed = ifEmpty && delayLeftMs(partition.replica.highWatermark) > 0;
    const { ready, consumers } = await count();
    const letters = ifEmpty && ready === 0 ? await countOwedLetters(partition.replica.highWatermark) : 0;
    if (state.closure !== undefined) return state.closure;
    if (ifUnused && consumers > 0) return "in use";
    if (ifEmpty && (ready > 0 || (letters ?? 0) > 0)) return "not empty";
    return hasDelayed ? "not empty: delayed messages are not due yet" : { ifEmpty, ready };
  }

  #deleteLater(): void {
    const { closure } = this.#parts.state;
    if (closure === undefined || this.#isStopped) return;
    this.#timer ??= this.#parts.partition.services.clock.after(FALLBACK_MS, () => void this.#delete(closure));
  }

  async #delete(closure: Closure): Promise<void> {
    const { services, topic } = this.#parts.partition;
    try {
      await services.queueCluster().served?.deleteClosedQueue(this.#parts.group.info, closure);
    } catch (thrown) {
      if (!this.#isStopped)
        services.logger.warn(
          { topic, why: toQuireError(thrown).message },
          "a closed queue could not be deleted; trying again",
        );
    }
    this.#timer = undefined;
    this.#deleteLater();
  }
}
