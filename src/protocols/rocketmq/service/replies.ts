/**
 * Request and reply. A request is a normal message. Its reply is not stored, but goes to the connection on which the
 * request has arrived, which may be at any broker.
 */
import { type CallContext, countdown, ownCall } from "../../../base/call-context.ts";
import { QuireError, toRefusal } from "../../../base/errors.ts";
import type { NodeId } from "../../../base/ids.ts";
import { brokersOnly } from "../../../server/routing/needs.ts";
import type { AskBroker } from "../../../server/routing/peers/peer-call.ts";
import type { Routing } from "../../../server/routing/routing.ts";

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
  /** Returns a function that cancels the call. */
  onClose(closed: () => void): () => void;
}

export interface FoundRequest {
  readonly topic: string;
  /** Several if the client has repeated its request through another broker. */
  readonly nodeIds: readonly NodeId[];
}

interface Waiting extends Requester {
  readonly sinceMs: number;
  readonly untilMs: number;
  unwatch(): void;
}

type Known = { readonly topic: string; readonly ageMs: number } | null;

/** For each broker. Beyond it, the oldest request gets no reply. */
const WAITING_MAX = 100_000;
const WAIT_MS_MAX = 3_600_000;
/** A broker that hangs delays replies by this time, until it counts as down. Clients wait for 3 s. */
const FIND_MS = 500;
const PUSH_MS = 2_000;

/**
 * The requests that wait for a reply at this broker, and the way to those at other brokers. A reader of a request could
 * send its ids to a topic of its own, so only the topic of the oldest request counts.
 */
export class Replies {
  readonly #routing: Routing;
  /** By the client's id and the request's id, oldest first. */
  readonly #waiting = new Map<string, Waiting>();
  readonly #find: AskBroker<{ readonly key: string }, Known>;
  readonly #push: AskBroker<Reply & { readonly key: string }, boolean>;

  constructor(routing: Routing) {
    this.#routing = routing;
    const row = { needs: brokersOnly };
    this.#find = routing.peers.defineForBrokers({
      ...row,
      kind: "find-requester",
      writes: false,
      isFrequent: true,
      answer: ({ key }) => this.#known(key),
    });
    this.#push = routing.peers.defineForBrokers({
      ...row,
      kind: "push-reply",
      writes: true,
      answer: ({ key, fields, body }) => this.#pushHere(key, { fields, body }),
    });
  }

  expect(key: string, requester: Requester, waitMs: number): void {
    const sinceMs = this.#routing.clock.monotonicMs();
    if ((this.#known(key)?.topic ?? requester.topic) !== requester.topic) return;
    this.#forget(key);
    for (const [oldest, { untilMs }] of this.#waiting) {
      if (untilMs > sinceMs && this.#waiting.size < WAITING_MAX) break;
      this.#forget(oldest);
    }
    const unwatch = requester.onClose(() => this.#waiting.delete(key));
    this.#waiting.set(key, { ...requester, sinceMs, untilMs: sinceMs + Math.min(waitMs, WAIT_MS_MAX), unwatch });
  }

  /** Returns undefined if no broker knows the request. */
  async find(key: string): Promise<FoundRequest | undefined> {
    const { view } = this.#routing;
    const others = view.brokers().filter(({ nodeId }) => nodeId !== view.self && view.isAlive(nodeId));
    const answers = await Promise.all([
      { nodeId: view.self, known: this.#known(key) },
      ...others.map(async ({ nodeId }) => ({
        nodeId,
        known: await this.#find(nodeId, { key }, this.#call(FIND_MS)).catch(toRefusal),
      })),
    ]);
    const found = answers.flatMap(({ nodeId, known }) =>
      known === null || known instanceof QuireError ? [] : { nodeId, ...known },
    );
    const topic = found.sort((a, b) => b.ageMs - a.ageMs)[0]?.topic;
    return topic === undefined
      ? undefined
      : { topic, nodeIds: found.flatMap((each) => (each.topic === topic ? each.nodeId : [])) };
  }

  /** Returns whether the reply was sent to the requester. */
  async push({ nodeIds }: FoundRequest, key: string, reply: Reply): Promise<boolean> {
    const pushed = nodeIds.map((nodeId) =>
      nodeId === this.#routing.view.self
        ? this.#pushHere(key, reply)
        : this.#push(nodeId, { key, ...reply }, this.#call(PUSH_MS)).catch(toRefusal),
    );
    return (await Promise.all(pushed)).includes(true);
  }

  #pushHere(key: string, reply: Reply): boolean {
    const waiting = this.#waiting.get(key);
    this.#forget(key);
    return waiting?.push(reply) === true;
  }

  #known(key: string): Known {
    const nowMs = this.#routing.clock.monotonicMs();
    const found = this.#waiting.get(key);
    return found === undefined || found.untilMs <= nowMs ? null : { topic: found.topic, ageMs: nowMs - found.sinceMs };
  }

  #forget(key: string): void {
    this.#waiting.get(key)?.unwatch();
    this.#waiting.delete(key);
  }

  #call(timeoutMs: number): CallContext {
    return ownCall(countdown(this.#routing.clock, timeoutMs));
  }
}
