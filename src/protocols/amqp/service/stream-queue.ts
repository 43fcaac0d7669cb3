import { sumOf } from "../../../base/algorithms/sum-of.ts";
import { assert } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import { writeBacklog } from "../../../server/routing/streams/write.ts";
import type { SessionCall } from "../../../server/security/session-call.ts";
import { amqpQueueNotFound, describeObject } from "../model/amqp-refusals.ts";
import type { AmqpQueueSpec, QueueRules, StoredQueueInfo } from "../model/topology.ts";
import type { AmqpQueue, Getter, Published, QueueConsumer, QueueCounts, Refusals, Subscription } from "./amqp-queue.ts";
import type { AmqpRouting } from "./amqp-routing.ts";
import { topicCall } from "./own-call.ts";
import { offsetRanges, startsOf } from "./stream-starts.ts";
import { StreamSubscription } from "./stream-subscription.ts";
import { publishToTopic, topicRefusal } from "./topic-publish.ts";

/**
 * A stream: a topic without a queue group. Each consumer reads all of it from a start of its own, and only retention
 * removes messages.
 */
export class StreamQueue implements AmqpQueue {
  readonly kind = "stream";
  readonly ownerConnection = undefined;
  readonly #routing: AmqpRouting;
  readonly #current: () => StoredQueueInfo | undefined;
  /** Describes the stream after its deletion. */
  readonly #first: StoredQueueInfo;

  /** @param current returns undefined after the deletion */
  constructor(routing: AmqpRouting, current: () => StoredQueueInfo | undefined) {
    const first = current();
    assert(first !== undefined, "a stream exists when its object is created");
    this.#routing = routing;
    this.#current = current;
    this.#first = first;
  }

  get spec(): AmqpQueueSpec {
    return this.#current() ?? this.#first;
  }

  get rules(): QueueRules {
    return (this.#current() ?? this.#first).rules;
  }

  get topic(): string {
    return this.#first.topic;
  }

  publish(messages: readonly Published[], call: SessionCall): Promise<Refusals> {
    return publishToTopic(this.#routing, this.#current(), messages, call);
  }

  refusalOf(published: Published): QuireError | undefined {
    return topicRefusal(this.#routing, this.#current() ?? this.#first, published);
  }

  backlog(call: SessionCall): Promise<void> | undefined {
    return writeBacklog(this.#routing, call);
  }

  consume(consumer: QueueConsumer, call: SessionCall): Promise<Subscription> {
    return this.#withTopic(async (stream) => {
      const starts = await startsOf(this.#routing, stream, consumer.arguments, call);
      const exists = (): boolean => this.#current() !== undefined;
      return StreamSubscription.open(
        { routing: this.#routing, stream, exists, consumer, call: topicCall(call, stream) },
        starts,
      );
    });
  }

  getter(): Getter {
    throw this.#unsupported("basic.get", "use basic.consume");
  }

  /** Like RabbitMQ, reports the messages that the stream holds, and no consumers. */
  count(call: SessionCall): Promise<QueueCounts> {
    return this.#withTopic(async ({ topic }) => {
      const ranges = await offsetRanges(this.#routing, topic, call);
      return { ready: sumOf(ranges, ({ earliest, latest }) => latest - earliest), unacknowledged: 0, consumers: 0 };
    });
  }

  purge(): Promise<number> {
    return Promise.reject(this.#unsupported("queue.purge", "set x-max-age or x-max-length-bytes"));
  }

  async #withTopic<Result>(use: (stream: StoredQueueInfo) => Promise<Result>): Promise<Result> {
    const stream = this.#current();
    if (stream === undefined) throw amqpQueueNotFound(this.#first);
    try {
      return await use(stream);
    } catch (thrown) {
      throw thrown instanceof QuireError && thrown.reason === "TOPIC_NOT_FOUND" ? amqpQueueNotFound(stream) : thrown;
    }
  }

  #unsupported(method: string, remedy: string): QuireError {
    return new QuireError(
      "UNSUPPORTED",
      `${method} not supported by stream ${describeObject("queue", this.#first)}; ${remedy}`,
      { details: { field: "name" } },
    );
  }
}
