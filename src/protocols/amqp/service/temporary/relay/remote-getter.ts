import { NoAnswerError } from "../../../../../base/no-answer-error.ts";
import { notConnected } from "../../../../../base/refusals.ts";
import type { SessionCall } from "../../../../../server/security/session-call.ts";
import type { Delivery, DeliveryEvents, Disposition, Getter } from "../../amqp-queue.ts";
import { pacedGet } from "../queue/paced-consumer.ts";
import type { GuestLink } from "./dialer.ts";
import type { QueueAddress } from "./notes.ts";
import { RemoteSource, type SourceOptions } from "./remote-source.ts";

type Got = Awaited<ReturnType<Getter["get"]>>;

type GetterQueue = SourceOptions["queue"] & {
  readonly address: QueueAddress;
  readonly owner: { readonly nodeId: number };
  request<Answer>(call: SessionCall, send: (link: GuestLink) => Promise<Answer>): Promise<Answer>;
};

/** One request for a message. Each has its own source, because a getter outlives a broken link. */
class RemoteGet extends RemoteSource {
  async get(queue: GetterQueue, isWanted: () => boolean): Promise<Got> {
    const { link, id } = this.options;
    try {
      const remaining = await link.ask({ kind: "get", queue: queue.address, source: id });
      if (remaining === null || !isWanted()) return undefined;
      const delivery = this.pass();
      // The link or the queue has ended since the answer.
      if (delivery === undefined) throw new NoAnswerError(notConnected(queue.owner.nodeId), true);
      return { delivery, remaining };
    } finally {
      this.stopReceiving();
    }
  }
}

export class RemoteGetter implements Getter {
  readonly #queue: GetterQueue;
  readonly #events: DeliveryEvents;
  readonly #call: SessionCall;
  /** The source of each delivery, until its owner has the result. */
  readonly #sources = new Map<Delivery, RemoteGet>();
  #isClosed = false;

  constructor(queue: GetterQueue, events: DeliveryEvents, call: SessionCall) {
    this.#queue = queue;
    this.#events = events;
    this.#call = call;
  }

  get(): Promise<Got> {
    return pacedGet(this.#call, () => this.#queue.request(this.#call, (link) => this.#get(link)));
  }

  async settle(deliveries: readonly Delivery[], disposition: Disposition): Promise<void> {
    await Promise.all(deliveries.map((delivery) => this.#sources.get(delivery)?.settle([delivery], disposition)));
    for (const delivery of deliveries) this.#sources.delete(delivery);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#sources.values()].map((source) => source.close()));
    this.#sources.clear();
  }

  async #get(link: GuestLink): Promise<Got> {
    const queue = this.#queue;
    const isWanted = (): boolean => !this.#isClosed && !this.#call.signal.aborted;
    const events: DeliveryEvents = { lost: (error) => (isWanted() ? this.#events.lost(error) : undefined) };
    const source = new RemoteGet({ queue, link, id: queue.owner.newSourceId(), events, call: this.#call });
    const got = await source.get(queue, isWanted);
    if (got !== undefined) this.#sources.set(got.delivery, source);
    // The getter may have closed during the last await.
    if (this.#isClosed) await this.close();
    return got;
  }
}
