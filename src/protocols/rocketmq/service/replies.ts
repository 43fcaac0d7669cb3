/**
 * Request and reply. A request is a normal message. Its reply is not stored, but goes to the connection on which the
 * request has arrived, which may be at any broker.
 */
import { type CallContext, countdown, ownCall } from "../../../base/call-context.js";
import { QuireError, toRefusal } from "../../../base/errors.js";
import { features, supports } from "../../../base/feature-level.js";
import type { NodeId } from "../../../base/ids.js";
import { brokersOnly } from "../../../server/routing/needs.js";
import type { AskBroker } from "../../../server/routing/peers/peer-call.js";
import type { Routing } from "../../../server/routing/routing.js";

export interface Reply {
  readonly fields: Readonly<Record<string, string | number>>;
  /** In base64. */
  readonly body: string;
}

export interface Requester {
  /** The topic of the request. Only its readers may reply. */
  readonly topic: string;
  /** Returns false if the client has gone. */
  push(reply: Reply): boolean;
}

export interface FoundRequest {
  readonly nodeId: NodeId;
  readonly topic: string;
}

/** For each broker. Beyond it, the oldest request gets no reply. */
const WAITING_MAX = 100_000;
const WAIT_MS_MAX = 3_600_000;
const CALL_MS = 2_000;

/** The requests that wait for a reply at this broker, and the way to those at other brokers. */
export class Replies {
  readonly #routing: Routing;
  /** By the client's id and the request's id, oldest first. */
  readonly #waiting = new Map<string, Requester & { readonly untilMs: number }>();
  readonly #find: AskBroker<{ readonly key: string }, string | null>;
  readonly #push: AskBroker<Reply & { readonly key: string }, boolean>;

  constructor(routing: Routing) {
    this.#routing = routing;
    const row = { feature: features.remotingReplies, needs: brokersOnly };
    this.#find = routing.peers.defineForBrokers({
      ...row,
      kind: "find-requester",
      writes: false,
      isFrequent: true,
      answer: ({ key }) => this.#requester(key)?.topic ?? null,
    });
    this.#push = routing.peers.defineForBrokers({
      ...row,
      kind: "push-reply",
      writes: true,
      answer: ({ key, fields, body }) => this.#pushHere(key, { fields, body }),
    });
  }

  /** A reader of the request cannot take its place by sending the same ids to a topic of its own. */
  expect(key: string, requester: Requester, waitMs: number): void {
    const nowMs = this.#routing.clock.monotonicMs();
    if ((this.#requester(key)?.topic ?? requester.topic) !== requester.topic) return;
    this.#waiting.delete(key);
    for (const [oldest, { untilMs }] of this.#waiting) {
      if (untilMs > nowMs && this.#waiting.size < WAITING_MAX) break;
      this.#waiting.delete(oldest);
    }
    this.#waiting.set(key, { ...requester, untilMs: nowMs + Math.min(waitMs, WAIT_MS_MAX) });
  }

  /**
   * Returns the first broker that knows the request, so that a silent broker delays no reply. Returns undefined if
   * none does.
   */
  async find(key: string): Promise<FoundRequest | undefined> {
    const { view } = this.#routing;
    const topic = this.#requester(key)?.topic;
    if (topic !== undefined) return { nodeId: view.self, topic };
    if (!supports(view.featureLevel, features.remotingReplies)) return undefined;
    const others = view.brokers().filter(({ nodeId }) => nodeId !== view.self);
    return await new Promise((resolve, reject) => {
      const asked = others.map(async ({ nodeId }) => {
        const found = await this.#find(nodeId, { key }, this.#call()).catch(toRefusal);
        if (typeof found === "string") resolve({ nodeId, topic: found });
      });
      Promise.all(asked).then(() => resolve(undefined), reject);
    });
  }

  /** Returns whether the reply was sent to the requester. */
  async push({ nodeId }: FoundRequest, key: string, reply: Reply): Promise<boolean> {
    if (nodeId === this.#routing.view.self) return this.#pushHere(key, reply);
    const pushed = await this.#push(nodeId, { key, ...reply }, this.#call()).catch(toRefusal);
    return !(pushed instanceof QuireError) && pushed;
  }

  #pushHere(key: string, reply: Reply): boolean {
    const requester = this.#requester(key);
    this.#waiting.delete(key);
    return requester?.push(reply) === true;
  }

  #requester(key: string): Requester | undefined {
    const found = this.#waiting.get(key);
    return found !== undefined && found.untilMs > this.#routing.clock.monotonicMs() ? found : undefined;
  }

  #call(): CallContext {
    return ownCall(countdown(this.#routing.clock, CALL_MS));
  }
}
