import assert from "node:assert/strict";
import { systemClock } from "../../../src/base/system-ports.ts";
import type { Message } from "../../../src/protocols/rocketmq/listener/messages.ts";
import { ResponseCode } from "../../../src/protocols/rocketmq/listener/remoting/command.ts";
import { RawClient } from "../../protocols/rocketmq/support/raw-client.ts";
import type { RawBody, RawFields, RemotingClient } from "../../protocols/rocketmq/support/remoting-client.ts";
import type { RawFrame, RawMessage } from "../../protocols/rocketmq/support/remoting-frames.ts";
import { pullFrom } from "../../protocols/rocketmq/support/remoting-pulls.ts";
import type { Broker } from "./brokers.ts";
import { type ConsumerRole, type Plan, SPREAD_QUEUES, type TopicRole } from "./plan.ts";

/** A request that has no answer after this time fails its step. */
export const ANSWER_MS_MAX = 60_000;

/** The connections of one sequence to one broker, and what they have received. */
export class Side {
  readonly broker: Broker;
  readonly plan: Plan;
  /** The messages that gRPC consumers hold, by their number. */
  readonly held = new Map<ConsumerRole, Map<number, Message>>();
  /** The Remoting clients that are in the group. */
  readonly members = new Set<number>();
  /** Whether any of them has asked for a lock. */
  hasLocked = false;
  readonly #clients = new Map<number, RemotingClient>();
  readonly #reader: RemotingClient;
  readonly #stored = new Map<TopicRole, RawMessage[]>();
  readonly #once = new Map<string, Promise<unknown>>();
  readonly #closers: (() => void)[] = [];
  readonly #groups = new Set<string>();
  readonly #topics = new Set<TopicRole>();

  constructor(broker: Broker, plan: Plan) {
    this.broker = broker;
    this.plan = plan;
    this.#reader = broker.connect(0);
  }

  clientIdOf(index: number): string {
    return `127.0.0.1@${this.plan.name}#${index}`;
  }

  client(index: number): RemotingClient {
    const known = this.#clients.get(index);
    if (known !== undefined && !known.socket.destroyed) return known;
    const client = this.broker.connect(index, this.plan.clients[index]);
    this.#clients.set(index, client);
    return client;
  }

  ask(index: number, code: number, fields?: RawFields, body?: RawBody): Promise<RawFrame> {
    return answered(this.client(index).request(code, fields, body));
  }

  /** One gRPC client may reach several brokers. */
  grpc(index: number, role: string): RawClient {
    const headers = { "x-mq-language": "JAVA", "x-mq-client-version": "5.0.8", "x-mq-protocol": "v2" };
    return new RawClient(this.broker.channelOf(index), systemClock, { clientId: `${role}@${this.plan.name}`, headers });
  }

  once<T>(key: string, create: () => Promise<T>): Promise<T> {
    if (!this.#once.has(key)) this.#once.set(key, create());
    return this.#once.get(key) as Promise<T>;
  }

  /** Returns the topic's name. Creates `main` and `spread` at their first use. */
  async topic(role: TopicRole): Promise<string> {
    const name = this.plan.topics[role];
    if (role !== "missing" && role !== "invalid" && role !== "overlong") this.#topics.add(role);
    if (role === "main" || role === "spread")
      await this.once(role, () => this.broker.createTopic(name, this.queuesOf(role)));
    return name;
  }

  /** Returns the group of the Remoting consumers. */
  async group(): Promise<string> {
    const { group } = this.plan;
    this.#groups.add(group);
    await this.once(group, () => this.broker.createGroup(group));
    return group;
  }

  async createConsumer(role: ConsumerRole): Promise<void> {
    const consumer = this.plan.consumers[role];
    this.#groups.add(consumer.group);
    await this.broker.createConsumer(consumer, await this.topic(consumer.topic));
  }

  queuesOf(role: TopicRole): number {
    return role === "main" ? this.plan.queues : role === "spread" ? SPREAD_QUEUES : 1;
  }

  isUsed(role: TopicRole): boolean {
    return this.#topics.has(role);
  }

  /** The messages that `readNew` has returned. */
  stored(role: TopicRole): readonly RawMessage[] {
    return this.#stored.get(role) ?? [];
  }

  /** Returns the messages that have been added to a topic since the last call. */
  async readNew(role: TopicRole): Promise<RawMessage[]> {
    const topic = await this.topic(role);
    const added: RawMessage[] = [];
    for (let queueId = 0; queueId < this.queuesOf(role); queueId++) {
      let offset = (this.stored(role).findLast((each) => each.queueId === queueId)?.queueOffset ?? -1) + 1;
      for (let hasMore = true; hasMore;) {
        const pulled = await answered(pullFrom(this.#reader, topic, offset, { group: "Reader", fields: { queueId } }));
        assert.ok(READ_CODES.includes(pulled.code), `a pull of ${role} has failed: ${pulled.code} ${pulled.remark}`);
        added.push(...pulled.messages);
        hasMore = pulled.next > offset && pulled.next < (pulled.range[1] ?? 0);
        offset = pulled.next;
      }
    }
    this.#stored.set(role, [...this.stored(role), ...added]);
    return added;
  }

  onClose(close: () => void): void {
    this.#closers.push(close);
  }

  async close(): Promise<void> {
    for (const close of this.#closers) close();
    for (const client of [this.#reader, ...this.#clients.values()]) client.close();
    const topics = [...this.#topics].map((role) => this.plan.topics[role]);
    await this.broker.remove(topics, [...this.#groups]);
  }
}

const { SUCCESS, PULL_NOT_FOUND, PULL_RETRY_IMMEDIATELY, TOPIC_NOT_EXIST } = ResponseCode;
const READ_CODES: readonly number[] = [SUCCESS, PULL_NOT_FOUND, PULL_RETRY_IMMEDIATELY, TOPIC_NOT_EXIST];

export function answered<T>(answer: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`no answer within ${ANSWER_MS_MAX} ms`)), ANSWER_MS_MAX);
    answer.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
