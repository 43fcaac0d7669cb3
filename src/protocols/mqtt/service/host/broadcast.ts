/** Offers one message to all matching subscribers of a broker, in slices if they are many. */
import type { ReplicaSetId } from "../../../../base/ids.ts";
import type { Sliced } from "../../../../base/scheduler/sliced.ts";
import type { StoredMessage } from "../../model/message.ts";
import type { Grant } from "../../model/subscription.ts";

export interface LiveSubscriber {
  /** Called once for each message, with the grants of all matching subscriptions. */
  offer(source: ReplicaSetId, message: StoredMessage, grants: readonly Grant[]): void;
}

/** The subscribers of one filter. */
export type Subscribers = Map<LiveSubscriber, readonly Grant[]>;

/**
 * A message on its way to more subscribers than one turn can serve. It counts as delivered from its beginning, so a
 * subscriber must be served before it gets a later message or a new subscription.
 */
export class Broadcast {
  readonly #source: ReplicaSetId;
  readonly #message: StoredMessage;
  /** The live maps, because a copy would take a long turn itself. */
  readonly #matches: readonly Subscribers[];
  readonly #served = new Set<LiveSubscriber>();

  constructor(source: ReplicaSetId, message: StoredMessage, matches: readonly Subscribers[]) {
    this.#source = source;
    this.#message = message;
    this.#matches = matches;
  }

  /** Offers the message if the subscriber has a match. Only the first call for a subscriber has an effect. */
  serve(subscriber: LiveSubscriber): void {
    if (this.#served.size === this.#served.add(subscriber).size) return;
    let grants: readonly Grant[] | undefined;
    for (const subscribers of this.#matches) {
      const own = subscribers.get(subscriber);
      if (own !== undefined) grants = grants?.concat(own) ?? own;
    }
    if (grants !== undefined) subscriber.offer(this.#source, this.#message, grants);
  }

  *serveAll(): Sliced<void> {
    for (const subscribers of this.#matches) {
      for (const subscriber of subscribers.keys()) {
        this.serve(subscriber);
        yield;
      }
    }
  }
}
