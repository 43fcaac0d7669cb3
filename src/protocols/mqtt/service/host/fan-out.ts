import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import type { Timer } from "../../../../base/ports.ts";
import { runSliced, type Sliced } from "../../../../base/scheduler/sliced.ts";
import type { StoredMessage } from "../../model/message.ts";
import type { Grant } from "../../model/subscription.ts";
import { SubscriptionTree } from "../../model/subscription-tree.ts";
import type { Cut } from "../../state/sessions/steps.ts";
import { type FeedReceiver, MessageFeed, WORK_PER_STEP } from "../feed/message-feed.ts";
import type { MqttRouting } from "../mqtt-routing.ts";
import { Broadcast, type LiveSubscriber, type Subscribers } from "./broadcast.ts";

/**
 * Matches each message once against the subscriptions of all connections of this broker. Without subscriptions, it
 * reads nothing.
 */
export class FanOut implements FeedReceiver {
  readonly #routing: MqttRouting;
  readonly #tree: SubscriptionTree<Subscribers>;
  #feed: MessageFeed | undefined;
  #cutting = 0;
  /** At most one, which bounds the memory. Messages with few subscribers do not wait for it. */
  #broadcast: Broadcast | undefined;
  #broadcastEnd: Promise<void> = Promise.resolve();

  constructor(routing: MqttRouting) {
    this.#routing = routing;
    this.#tree = new SubscriptionTree(routing.mqttBroker.config);
  }

  /**
   * Calls `begin` when the feed has passed every acknowledged message of these filters. Subscriptions that it adds
   * begin at the cut.
   *
   * @param waitMsMax the time after which they begin without one
   * @throws QuireError
   */
  async atCut(filters: readonly string[], waitMsMax: number | undefined, begin: (cut: Cut) => void): Promise<void> {
    if (filters.length === 0) return begin([]);
    this.#routing.mqtt.stopped.throwIfAborted();
    this.#feed ??= new MessageFeed(this.#routing, this);
    const feed = this.#feed;
    this.#cutting += 1;
    let timer: Timer | undefined;
    try {
      const late = new Promise<Cut>(
        (resolve) =>
          (timer = waitMsMax === undefined ? undefined : this.#routing.clock.after(waitMsMax, () => resolve([]))),
      );
      begin(feed.at(await Promise.race([this.#reachEnds(feed, filters), late])));
    } finally {
      timer?.cancel();
      this.#cutting -= 1;
      this.#closeIfUnused();
    }
  }

  /** Offers a subscriber the message that it is still owed. This may end its connection. */
  catchUp(subscriber: LiveSubscriber): void {
    this.#broadcast?.serve(subscriber);
  }

  /** Call `catchUp` first. */
  add(filter: string, subscriber: LiveSubscriber, grant: Grant): void {
    this.#tree.set(filter, (this.#tree.get(filter) ?? new Map()).set(subscriber, [grant]));
  }

  remove(filter: string, subscriber: LiveSubscriber): void {
    const subscribers = this.#tree.get(filter);
    if (subscribers?.delete(subscriber) && subscribers.size === 0) this.#tree.delete(filter);
    this.#closeIfUnused();
  }

  visit(source: ReplicaSetId, message: StoredMessage): number | Promise<void> {
    const matches = this.#tree.match(message);
    const work = sumOf(matches, ({ size }) => size);
    if (work < WORK_PER_STEP) {
      (matches.length > 1 ? merged(matches) : matches[0])?.forEach((grants, subscriber) => {
        this.catchUp(subscriber);
        subscriber.offer(source, message, grants);
      });
      return work;
    }
    if (this.#broadcast !== undefined) return this.#broadcastEnd;
    this.#broadcast = new Broadcast(source, message, matches);
    this.#broadcastEnd = runSliced(this.#routing.scheduler.of({}), this.#finish(this.#broadcast));
    // This makes the source pause, so the next broadcast belongs to a source that has waited.
    return work;
  }

  close(): void {
    this.#feed?.close();
    this.#feed = undefined;
  }

  *#finish(broadcast: Broadcast): Sliced<void> {
    yield* broadcast.serveAll();
    this.#broadcast = undefined;
  }

  async #reachEnds(feed: MessageFeed, filters: readonly string[]): Promise<Cut> {
    const cut = await this.#routing.mqtt.ranges.cutFor(filters);
    await feed.reach(cut);
    return cut;
  }

  #closeIfUnused(): void {
    if (this.#cutting === 0 && this.#tree.isEmpty) this.close();
  }
}

function merged(matches: readonly Subscribers[]): Subscribers {
  const all = new Map<LiveSubscriber, Grant[]>();
  for (const subscribers of matches) {
    for (const [subscriber, grants] of subscribers) all.getOrInsert(subscriber, []).push(...grants);
  }
  return all;
}
