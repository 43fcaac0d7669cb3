import { Fifo } from "../../../../../base/algorithms/fifo.ts";
import { QuireError } from "../../../../../base/errors.ts";
import { onAbort } from "../../../../../base/on-abort.ts";
import type { SessionCall } from "../../../../../server/security/session-call.ts";
import { amqpQueueNotFound, describeObject } from "../../../model/amqp-refusals.ts";
import type { AmqpQueueSpec } from "../../../model/topology.ts";
import type { Delivery, DeliveryEvents, DeliverySource, Disposition } from "../../amqp-queue.ts";
import { BriefDelivery } from "../../brief-delivery.ts";
import { type PackedMessage, unpackMessage } from "../queue/packed-message.ts";
import type { GuestLink } from "./dialer.ts";
import { ignoreNoAnswer } from "./link.ts";
import type { Note, OwnerNotes } from "./notes.ts";

export interface SourceOwner {
  /** The sources on the present link. */
  readonly sources: Map<number, RemoteSource>;
  newSourceId(): number;
}

export interface SourceOptions {
  readonly queue: { readonly spec: AmqpQueueSpec; readonly owner: SourceOwner; readonly sources: Set<RemoteSource> };
  readonly link: GuestLink;
  readonly id: number;
  readonly events: DeliveryEvents;
  readonly call: SessionCall;
}

/**
 * The deliveries of a consumer or of one get, from another broker. They belong to one link, at whose end the owner
 * requeues them. That is reported as `lost` only if the queue turns out to exist, so that the death of an owner closes
 * no channel.
 */
export class RemoteSource implements DeliverySource {
  protected readonly options: SourceOptions;
  /** Deliveries that have not been passed on. */
  protected readonly inbox = new Fifo<{ readonly tag: number; readonly delivery: Delivery }>();
  /** Whether further deliveries may arrive. */
  protected isReceiving = true;
  readonly #tags = new Map<Delivery, number>();
  readonly #unanswered = new Set<Promise<void>>();
  readonly #stopListening: () => void;
  #state: "linked" | "broken" | "ended" = "linked";

  constructor(options: SourceOptions) {
    this.options = options;
    options.queue.owner.sources.set(options.id, this);
    options.queue.sources.add(this);
    this.#stopListening = onAbort(options.call.signal, () => void this.close());
  }

  arrived({ tag, redelivered }: Note<OwnerNotes, "deliver">, message: PackedMessage): void {
    this.inbox.push({ tag, delivery: new BriefDelivery(unpackMessage(message), redelivered) });
  }

  settle(deliveries: readonly Delivery[], disposition: Disposition): Promise<void> {
    return this.#send(this.takeTags(deliveries), disposition);
  }

  async close(): Promise<void> {
    void this.#send(this.takeTags(), "requeue");
    await Promise.all(this.#unanswered);
    if (!this.isReceiving) this.#end();
  }

  broke(error: QuireError): void {
    this.#state = "broken";
    this.options.queue.owner.sources.delete(this.options.id);
    this.inbox.clear();
    this.isReceiving = false;
    if (this.#tags.size === 0 && this.#unanswered.size === 0) this.#end();
    this.interrupted(error);
  }

  queueSurvived(): void {
    if (this.#state !== "broken") return;
    this.#end();
    const { queue, events } = this.options;
    events.lost(
      new QuireError(
        "LEASE_LOST",
        `${describeObject("queue", queue.spec)} has requeued its deliveries, because the link to its broker broke`,
      ),
    );
  }

  queueDeleted(): void {
    this.stopReceiving();
    // The owner keeps the tag of each delivery until it is settled.
    void this.#send(this.takeTags(), "release");
    this.#end();
    this.interrupted(amqpQueueNotFound(this.options.queue.spec));
  }

  /** No further delivery will arrive, although the source has not asked for that. */
  protected interrupted(_error: QuireError): void {}

  /** Takes the next delivery from the inbox. It must be settled. */
  protected pass(): Delivery | undefined {
    const next = this.inbox.shift();
    if (next !== undefined) this.#tags.set(next.delivery, next.tag);
    return next?.delivery;
  }

  /** Returns the rest of the inbox to the queue. The owner ignores a tag that it has taken back itself. */
  protected stopReceiving(): void {
    this.isReceiving = false;
    const tags: number[] = [];
    for (let next = this.inbox.shift(); next !== undefined; next = this.inbox.shift()) tags.push(next.tag);
    void this.#send(tags, "release");
    this.#endIfIdle();
  }

  protected takeTags(deliveries: Iterable<Delivery> = this.#tags.keys()): number[] {
    const tags: number[] = [];
    for (const delivery of deliveries) {
      const tag = this.#tags.get(delivery);
      if (tag !== undefined) tags.push(tag);
      this.#tags.delete(delivery);
    }
    return tags;
  }

  #send(tags: readonly number[], disposition: Disposition): Promise<void> {
    if (tags.length === 0) return Promise.resolve();
    const answered = this.options.link
      .ask({ kind: "settle", tags, disposition })
      .catch(ignoreNoAnswer)
      .then(() => {
        this.#unanswered.delete(answered);
        this.#endIfIdle();
      });
    this.#unanswered.add(answered);
    return answered;
  }

  #endIfIdle(): void {
    if (this.#state === "linked" && !this.isReceiving && this.#tags.size === 0 && this.#unanswered.size === 0)
      this.#end();
  }

  #end(): void {
    const { queue, id } = this.options;
    this.#state = "ended";
    this.#stopListening();
    queue.owner.sources.delete(id);
    queue.sources.delete(this);
  }
}
