/** Decides whether a session and its broker have room for a further subscription. */

import { QuireError } from "../../../../base/errors.ts";
import { treeBytesOf } from "../../model/filter-tree.ts";
import { mqttLimits } from "../../model/mqtt-limits.ts";
import { isShared } from "../../model/names.ts";
import type { SessionParts } from "./session-parts.ts";

/** The approximate memory of a subscription on its host, without the filter. */
const SUBSCRIPTION_BYTES = 450;

const sizeOf = (filter: string): number => filter.length + treeBytesOf(filter);

const fits = (limit: Record<keyof typeof mqttLimits.smallSession, number>, count: number, bytes: number): boolean =>
  count <= limit.subscriptions && bytes <= limit.filterBytes;

/** Counts the subscriptions of a connection against its limits, and against the broker's room for large sessions. */
export class SubscriptionRoom {
  readonly #session: Pick<SessionParts, "host" | "hasEnded">;
  #count = 0;
  #shared = 0;
  #filterBytes = 0;
  /** This connection's part of `memory.largeSessionBytes`. */
  #charged = 0;

  constructor(session: Pick<SessionParts, "host" | "hasEnded">) {
    this.#session = session;
  }

  /** Returns why the session cannot have a further subscription, or undefined. */
  refusalOf(filter: string): QuireError | undefined {
    const { smallSession, largeSession, largeSessionBytesPerBroker, sharedSubscriptionsPerSession } = mqttLimits;
    const { memory } = this.#session.host;
    const count = this.#count + 1;
    const bytes = this.#filterBytes + sizeOf(filter);
    if (fits(smallSession, count, bytes)) return undefined;
    if (!fits(largeSession, count, bytes)) return tooMany(largeSession, "in all; use fewer or shorter filters");
    if (memory.largeSessionBytes >= largeSessionBytesPerBroker)
      return tooMany(smallSession, "while large sessions fill this broker; connect to another one");
    const limit = sharedSubscriptionsPerSession;
    if (this.#shared < limit || !isShared(filter)) return undefined;
    return new QuireError("QUOTA_EXCEEDED", `a session may have ${limit} shared subscriptions; use wildcards`, {
      details: { limit },
    });
  }

  /** Counts an added or a removed subscription. */
  count(filter: string, change: 1 | -1): void {
    const { host, hasEnded } = this.#session;
    this.#count += change;
    this.#filterBytes += change * sizeOf(filter);
    if (isShared(filter)) this.#shared += change;
    const isFree = hasEnded || fits(mqttLimits.smallSession, this.#count, this.#filterBytes);
    const charged = isFree ? 0 : this.#filterBytes + this.#count * SUBSCRIPTION_BYTES;
    host.memory.largeSessionBytes += charged - this.#charged;
    this.#charged = charged;
  }
}

/** Divides items into parts that each fit into a small session. Returns at least one part. */
export function* inParts<Item>(items: Iterable<Item>, filterOf: (item: Item) => string): Generator<Item[]> {
  let [part, bytes]: [Item[], number] = [[], 0];
  for (const item of items) {
    const size = sizeOf(filterOf(item));
    if (!fits(mqttLimits.smallSession, part.length + 1, bytes + size)) {
      yield part;
      [part, bytes] = [[], 0];
    }
    part.push(item);
    bytes += size;
  }
  yield part;
}

const tooMany = ({ subscriptions: limit, filterBytes }: Parameters<typeof fits>[0], rest: string): QuireError =>
  new QuireError(
    "QUOTA_EXCEEDED",
    `a session may have ${limit} subscriptions with ${filterBytes} bytes of memory ${rest}`,
    {
      details: { limit },
    },
  );
