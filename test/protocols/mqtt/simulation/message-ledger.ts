import type { Qos } from "../../../../src/protocols/mqtt/model/message.ts";
import type { Complain } from "../../../simulation/checkers/violation.ts";

export interface Content {
  readonly name: string;
  readonly payload: string;
  readonly qos: Qos;
  readonly retain: boolean;
  readonly expirySeconds?: number | undefined;
}

export interface Arrival extends Content {
  readonly dup?: boolean;
}

/** Only one device publishes to each name, and no two messages have the same payload. */
export interface Publication extends Content {
  /** The number of the publisher's connection that has sent it first. */
  readonly connection: number;
  readonly isWill: boolean;
}

/** Times are the ledger's count of events, and infinite until the event happens. */
export interface Published extends Publication {
  readonly sentAt: number;
  /** For a will: its CONNACK. */
  acknowledgedAt: number;
  /** It was sent again with QoS 1, so a further copy may be stored at any time. */
  hasCopies: boolean;
}

/** The subscription of one session, or a shared one. It matches all names. */
export interface Subscribed {
  readonly owner: string;
  readonly qos: Qos;
  readonly isShared: boolean;
  readonly askedAt: number;
  grantedAt: number;
  /** The SUBSCRIBE packets. Each asks for the retained messages again. */
  requests: number;
  readonly live: Set<Published>;
  /** By name. */
  readonly retained: Map<string, Published>;
}

const NEVER = Number.POSITIVE_INFINITY;

/** Compares what the programs of devices receive with what was published. */
export class MessageLedger {
  readonly complain: Complain;
  readonly figures: Record<string, number> = {};
  readonly #byPayload = new Map<string, Published>();
  readonly #byName = new Map<string, Published[]>();
  readonly #subscriptions = new Map<string, Subscribed>();
  #events = 0;

  constructor(complain: Complain) {
    this.complain = complain;
  }

  now(): number {
    return ++this.#events;
  }

  count(what: string): void {
    this.figures[what] = (this.figures[what] ?? 0) + 1;
  }

  publish(publication: Publication): Published {
    const message = { ...publication, sentAt: this.now(), acknowledgedAt: NEVER, hasCopies: false };
    this.#byPayload.set(message.payload, message);
    if (!message.isWill) this.#byName.set(message.name, [...this.#ofName(message.name), message]);
    return message;
  }

  acknowledged(message: Published): void {
    message.acknowledgedAt = this.now();
  }

  granted(subscription: Subscribed): void {
    subscription.grantedAt = Math.min(subscription.grantedAt, this.now());
  }

  /** `owner` is a client id or a shared filter. */
  subscribe(owner: string, qos: Qos): Subscribed {
    const fresh = {
      owner,
      qos,
      isShared: owner.startsWith("$share/"),
      askedAt: this.now(),
      grantedAt: NEVER,
      requests: 0,
    };
    const subscription: Subscribed = this.#subscriptions.getOrInsertComputed(owner, () => ({
      ...fresh,
      live: new Set(),
      retained: new Map(),
    }));
    subscription.requests += 1;
    return subscription;
  }

  /** The publisher has gone for good without an acknowledgement, so nobody is owed the message. */
  giveUp(payload: string): void {
    const message = this.#byPayload.get(payload) as Published;
    this.#byName.set(
      message.name,
      this.#ofName(message.name).filter((other) => other !== message),
    );
  }

  hasCopies(payload: string): boolean {
    return this.#byPayload.get(payload)?.hasCopies === true;
  }

  endSession(clientId: string): void {
    this.#subscriptions.delete(clientId);
  }

  deliver(subscription: Subscribed, { name, payload, qos, retain }: Arrival): void {
    const message = this.#byPayload.get(payload);
    const actual = `${subscription.owner} has got ${payload} with QoS ${qos}`;
    if (message?.name !== name || qos !== Math.min(message.qos, subscription.qos))
      return this.complain("a message keeps its name and its QoS", actual);
    const broken = retain
      ? this.#retainedProblem(subscription, message, qos)
      : this.#liveProblem(subscription, message, qos);
    if (broken !== undefined) this.complain(broken, actual);
    if (retain) subscription.retained.set(name, message);
    else subscription.live.add(message);
    this.count(
      retain
        ? "retained deliveries"
        : message.isWill
          ? "wills"
          : `${subscription.isShared ? "shared " : ""}deliveries with QoS ${qos}`,
    );
  }

  /** Returns the messages that present subscriptions still have to get. */
  missing(): string[] {
    return [...this.#subscriptions.values()].flatMap((subscription) =>
      [...this.#byName].flatMap(([name, messages]) => {
        const { owner, live, retained, isShared } = subscription;
        const lacking = messages.filter((message) => isOwed(subscription, message));
        const newest = messages.findLast(
          ({ retain, qos, acknowledgedAt }) => retain && (qos === 0 || acknowledgedAt !== NEVER),
        );
        // A message with QoS 0 may have replaced the value, and may itself be lost with a connection.
        const value = newest?.qos === 0 ? undefined : newest;
        const hasValue =
          isShared || retained.has(name) || messages.some((message) => message.retain && live.has(message));
        return [...lacking, ...(value === undefined || hasValue ? [] : [value])].map(
          ({ payload }) => `${owner} lacks ${payload}`,
        );
      }),
    );
  }

  #liveProblem(subscription: Subscribed, message: Published, qos: Qos): string | undefined {
    const { live, retained, askedAt, requests, isShared } = subscription;
    const others = this.#ofName(message.name);
    if (live.has(message))
      return qos === 1 || message.hasCopies ? undefined : "a message with QoS 0 or 2 arrives at most once";
    if (message.isWill) {
      const isLate =
        message.acknowledgedAt !== NEVER &&
        others.some((other) => other.connection > message.connection && other.qos > 0 && live.has(other));
      return isLate && !isShared ? "a will precedes the messages of the next connection" : undefined;
    }
    if (message.acknowledgedAt < askedAt && !message.hasCopies)
      return "a message that was acknowledged before SUBSCRIBE is not delivered live";
    if (isShared || message.qos === 0) return undefined;
    if (others.some((other) => other.sentAt < message.sentAt && isOwed(subscription, other)))
      return "the messages of a name arrive in order, without a gap";
    const isOutdated =
      requests === 1 && !message.hasCopies && message.sentAt <= (retained.get(message.name)?.sentAt ?? 0);
    return isOutdated ? "live messages are newer than the retained one" : undefined;
  }

  #retainedProblem(
    { live, retained, askedAt, requests, isShared }: Subscribed,
    message: Published,
    qos: Qos,
  ): string | undefined {
    const others = this.#ofName(message.name);
    if (!message.retain || isShared) return "only a retained message has the flag, and not in a shared subscription";
    if (
      !message.hasCopies &&
      others.some((other) => other.retain && other.sentAt > message.sentAt && other.acknowledgedAt < askedAt)
    )
      return "the retained message is the newest one";
    if (requests > 1) return undefined;
    if (retained.has(message.name)) return qos === 1 ? undefined : "a SUBSCRIBE gets a retained message once";
    return others.some((other) => live.has(other)) ? "retained messages precede the live ones" : undefined;
  }

  #ofName(name: string): readonly Published[] {
    return this.#byName.get(name) ?? [];
  }
}

/** A publisher repeats a message until it is acknowledged, so it is owed from its first PUBLISH on. */
const isOwed = ({ grantedAt, live }: Subscribed, message: Published): boolean =>
  message.qos > 0 && message.sentAt > grantedAt && !live.has(message);
