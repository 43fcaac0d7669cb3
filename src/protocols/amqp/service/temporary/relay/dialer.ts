import { QuireError } from "../../../../../base/errors.ts";
import type { NodeId } from "../../../../../base/ids.ts";
import { temporaryLimits } from "../../../model/amqp-limits.ts";
import type { TemporaryRouting } from "../temporary-parts.ts";
import { Link, type LinkEvents } from "./link.ts";
import type { GuestNotes, OwnerNotes, Purpose } from "./notes.ts";

export type GuestLink = Link<GuestNotes, OwnerNotes>;

export const stopping = (): QuireError => new QuireError("SHUTTING_DOWN", "this broker is shutting down");

/** Keeps at most one link to another broker, and opens it when it is needed. */
export class Dialer {
  link: GuestLink | undefined;
  readonly #routing: TemporaryRouting;
  readonly #to: { readonly nodeId: NodeId; readonly lane: Purpose };
  readonly #events: LinkEvents<OwnerNotes>;
  #nextDialMs = Number.NEGATIVE_INFINITY;

  constructor(
    routing: TemporaryRouting,
    to: { readonly nodeId: NodeId; readonly lane: Purpose },
    events: LinkEvents<OwnerNotes> = { receive() {}, ended() {} },
  ) {
    this.#routing = routing;
    this.#to = to;
    this.#events = events;
  }

  /**
   * Returns undefined if the broker is not connected, or the last link has failed at once. A new link accepts notes
   * before it is up.
   */
  connect(): GuestLink | undefined {
    if (this.link !== undefined) return this.link;
    const { view, clock, relay } = this.#routing;
    const { nodeId, lane } = this.#to;
    const broker = view.isAlive(nodeId) ? view.broker(nodeId) : undefined;
    if (relay === undefined || broker === undefined || clock.monotonicMs() < this.#nextDialMs) return undefined;
    this.#nextDialMs = clock.monotonicMs() + temporaryLimits.redialMs;
    const link: GuestLink = new Link(clock, relay.pipeTo(broker), {
      ...this.#events,
      ended: (error) => {
        this.link = undefined;
        this.#events.ended(error);
      },
    });
    link.tell({ kind: "hello", from: view.self, lane });
    this.link = link;
    return link;
  }

  close(): void {
    this.#nextDialMs = Number.POSITIVE_INFINITY;
    this.link?.close(stopping());
  }
}
