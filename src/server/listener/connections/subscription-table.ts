import type { ConnectionSubscription } from "../../../base/connections/connection-description.ts";
import type { SubscriptionLog } from "../../../base/connections/subscription-log.ts";
import { connectionLimits } from "../../../base/limits.ts";

interface Use {
  /** The number of streams that hold the subscription. */
  holders: number;
  /**
   * The number of samples for which the last request keeps it listed. A count saves each request a reading of the
   * clock.
   */
  samplesLeft: number;
}

const SAMPLES_KEPT = Math.ceil(connectionLimits.requestListedMs / connectionLimits.sampleMs) + 1;

/** The subscriptions of one connection. */
export class SubscriptionTable implements Pick<SubscriptionLog, "hold" | "touch"> {
  /** Created on first use, because most connections read nothing. */
  #entries: Map<string, Use & { readonly subscription: ConnectionSubscription }> | undefined;
  /** Stands for all subscriptions that found the table full. */
  #omitted: Use | undefined;

  get hasMore(): boolean {
    return this.#omitted !== undefined && isInUse(this.#omitted);
  }

  list(): ConnectionSubscription[] {
    return this.#entries === undefined ? [] : Array.from(this.#entries.values(), ({ subscription }) => subscription);
  }

  some(test: (subscription: ConnectionSubscription) => boolean): boolean {
    for (const { subscription } of this.#entries?.values() ?? []) if (test(subscription)) return true;
    return false;
  }

  hold(subscription: ConnectionSubscription): () => void {
    const key = keyOf(subscription);
    const use = this.#useOf(key, subscription);
    use.holders += 1;
    let isHeld = true;
    return () => {
      if (!isHeld) return;
      isHeld = false;
      use.holders -= 1;
      if (use !== this.#omitted && !isInUse(use)) this.#entries?.delete(key);
    };
  }

  touch(subscription: ConnectionSubscription): void {
    this.#useOf(keyOf(subscription), subscription).samplesLeft = SAMPLES_KEPT;
  }

  /** Call it once for each sample. Forgets the subscriptions of old requests. */
  age(): void {
    if (this.#entries === undefined) return;
    if (this.#omitted !== undefined) this.#omitted.samplesLeft -= 1;
    for (const [key, use] of this.#entries) {
      use.samplesLeft -= 1;
      if (!isInUse(use)) this.#entries.delete(key);
    }
  }

  #useOf(key: string, subscription: ConnectionSubscription): Use {
    this.#entries ??= new Map();
    const known = this.#entries.get(key);
    if (known !== undefined) return known;
    if (this.#entries.size >= connectionLimits.subscriptions) {
      this.#omitted ??= { holders: 0, samplesLeft: 0 };
      return this.#omitted;
    }
    const created = { subscription, holders: 0, samplesLeft: 0 };
    this.#entries.set(key, created);
    return created;
  }
}

const isInUse = ({ holders, samplesLeft }: Use): boolean => holders > 0 || samplesLeft > 0;

/** The name of a topic has no spaces, so keys are unambiguous. */
const keyOf = ({ kind, topic, group }: ConnectionSubscription): string =>
  kind === "topic" ? topic : `${kind} ${topic} ${group}`;
