import { Fifo } from "../../../../../base/algorithms/fifo.ts";
import { ownSessionCall } from "../../../../../server/routing/streams/own-session-call.ts";
import { temporaryLimits } from "../../../model/amqp-limits.ts";
import { unpack } from "../../../model/packed.ts";
import type { Delivery, DeliverySource, Disposition, Subscription } from "../../amqp-queue.ts";
import type { MemoryQueue } from "../queue/memory-queue.ts";
import { memoryOf, packMessage } from "../queue/packed-message.ts";
import type { OwnerLink } from "./followers.ts";
import type { GuestNotes, Note } from "./notes.ts";

interface Sent {
  readonly tag: number;
  readonly bytes: number;
}

/**
 * The deliveries that a remote consumer accepts. Those that its broker has not passed on yet are bounded in bytes too.
 */
class Credit {
  readonly #unpassed = new Fifo<Sent>();
  #bytes = 0;
  #sent = 0;
  #limit = 0;

  get room(): number {
    return this.#bytes >= temporaryLimits.consumerBytes ? 0 : Math.max(0, this.#limit - this.#sent);
  }

  use(sent: Sent): void {
    this.#unpassed.push(sent);
    this.#bytes += sent.bytes;
    this.#sent += 1;
  }

  renew({ passed, limit }: { readonly passed: number; readonly limit: number }): void {
    this.#limit = limit;
    while (this.#unpassed.size > Math.max(0, this.#sent - passed))
      this.#bytes -= (this.#unpassed.shift() as Sent).bytes;
  }

  /** Returns the tags of the deliveries that the guest has not passed on. */
  end(passed: number): number[] {
    this.renew({ passed, limit: 0 });
    return Array.from({ length: this.#unpassed.size }, (_, at) => (this.#unpassed.at(at) as Sent).tag);
  }
}

/** On the owner: the consumers and getters of one guest, and the deliveries that they hold. */
export class GuestSources {
  readonly #link: OwnerLink;
  readonly #ended = new AbortController();
  readonly #call = ownSessionCall(this.#ended.signal);
  readonly #consumers = new Map<number, { readonly subscription: Subscription; readonly credit: Credit }>();
  readonly #held = new Map<number, { readonly source: DeliverySource; readonly delivery: Delivery }>();
  /** The consumers that wait for the link, in the order in which they will continue. */
  readonly #congested = new Set<number>();
  #lastTag = 0;

  constructor(link: OwnerLink) {
    this.#link = link;
  }

  consume(queue: MemoryQueue, note: Note<GuestNotes, "consume">): void {
    const { source: id, description, exclusive, arguments: table } = unpack(note);
    const credit = new Credit();
    const roomOf = (): number => {
      if (!this.#link.isCongested) return credit.room;
      this.#congested.add(id);
      return 0;
    };
    const subscription: Subscription = queue.subscribe(
      {
        description,
        exclusive,
        arguments: table,
        get room() {
          return roomOf();
        },
        deliver: (deliveries) => {
          for (const delivery of deliveries) credit.use(this.#send(id, subscription, delivery));
        },
        // The guest learns of the deletion from the directory, and releases its tags.
        cancelled: () => void this.#consumers.delete(id),
        lost() {},
      },
      this.#call,
    );
    this.#consumers.set(id, { subscription, credit });
  }

  credit(note: Note<GuestNotes, "credit">): void {
    const consumer = this.#consumers.get(note.source);
    consumer?.credit.renew(note);
    consumer?.subscription.offer();
  }

  async cancel({ source, passed, unsettled }: Note<GuestNotes, "cancel">): Promise<void> {
    const consumer = this.#consumers.get(source);
    this.#consumers.delete(source);
    // The messages return while the consumer is still active but has no credit, so that its successor gets them in
    // order.
    const unpassed = consumer?.credit.end(passed) ?? [];
    this.settle(unsettled, "requeue");
    this.settle(unpassed, "release");
    await consumer?.subscription.cancel();
  }

  async get(queue: MemoryQueue, id: number): Promise<number | null> {
    const getter = queue.getter(undefined, this.#call);
    const got = await getter.get();
    if (got !== undefined) this.#send(id, getter, got.delivery);
    return got?.remaining ?? null;
  }

  settle(tags: readonly number[], disposition: Disposition): void {
    const bySource = new Map<DeliverySource, Delivery[]>();
    for (const tag of tags) {
      const held = this.#held.get(tag);
      if (held === undefined) continue;
      this.#held.delete(tag);
      const deliveries = bySource.getOrInsert(held.source, []);
      deliveries.push(held.delivery);
    }
    for (const [source, deliveries] of bySource) void source.settle(deliveries, disposition);
  }

  /** The link has room again. */
  resume(): void {
    for (const id of this.#congested) {
      if (this.#link.isCongested) return;
      this.#congested.delete(id);
      this.#consumers.get(id)?.subscription.offer();
    }
  }

  /** Removes the consumers, and requeues their messages as redelivered. */
  end(): void {
    this.#ended.abort();
  }

  #send(id: number, source: DeliverySource, delivery: Delivery): Sent {
    const tag = ++this.#lastTag;
    const message = packMessage(delivery.message);
    delivery.sent?.();
    this.#held.set(tag, { source, delivery });
    this.#link.tell({ kind: "deliver", source: id, tag, redelivered: delivery.redelivered }, [message]);
    return { tag, bytes: memoryOf(message) };
  }
}
