import type { CallContext } from "../../../../../base/call-context.ts";
import { QuireError, toRefusal } from "../../../../../base/errors.ts";
import type { NodeId } from "../../../../../base/ids.ts";
import { NoAnswerError } from "../../../../../base/no-answer-error.ts";
import { notConnected } from "../../../../../base/refusals.ts";
import { fromOutcome } from "../../../../../server/routing/peer-outcome.ts";
import type { SessionCall } from "../../../../../server/security/session-call.ts";
import { temporaryLimits } from "../../../model/amqp-limits.ts";
import { amqpQueueNotFound, describeObject } from "../../../model/amqp-refusals.ts";
import { pack } from "../../../model/packed.ts";
import type { AmqpQueueSpec, QueueRules } from "../../../model/topology.ts";
import type {
  AmqpQueue,
  DeliveryEvents,
  Getter,
  Published,
  QueueConsumer,
  QueueCounts,
  Refusals,
  Subscription,
} from "../../amqp-queue.ts";
import { NO_REFUSALS } from "../../amqp-queue.ts";
import { keyOf } from "../names/queue-names.ts";
import { packMessage } from "../queue/packed-message.ts";
import { packBinding, QueueBindings } from "../queue-bindings.ts";
import { retries } from "../retries.ts";
import type { TemporaryParts } from "../temporary-parts.ts";
import type { ExchangeBinding } from "../temporary-port.ts";
import type { GuestLink } from "./dialer.ts";
import type { DeleteOptions, QueueAddress } from "./notes.ts";
import { RemoteGetter } from "./remote-getter.ts";
import type { RemoteSource, SourceOwner } from "./remote-source.ts";
import { RemoteSubscription } from "./remote-subscription.ts";

export interface QueueOwner extends SourceOwner {
  readonly nodeId: NodeId;
  readonly parts: TemporaryParts;
  readonly isInDoubt: boolean;
  connect(): GuestLink | undefined;
  backlog(): Promise<void> | undefined;
}

/**
 * A temporary queue of another broker. While the link is up, each method sends its request before it returns, so
 * requests keep their order.
 */
export class RemoteQueue implements AmqpQueue {
  readonly kind = "temporary";
  readonly topic = undefined;
  readonly spec: AmqpQueueSpec;
  readonly ownerConnection: string | undefined;
  readonly address: QueueAddress;
  readonly bindings: QueueBindings;
  readonly owner: QueueOwner;
  /** The sources to notify when this queue returns or ends. */
  readonly sources = new Set<RemoteSource>();
  #isDeleted = false;

  constructor(
    owner: QueueOwner,
    declared: {
      readonly id: number | undefined;
      readonly spec: AmqpQueueSpec;
      readonly ownerConnection: string | undefined;
    },
  ) {
    this.owner = owner;
    this.spec = declared.spec;
    this.ownerConnection = declared.ownerConnection;
    this.address = { key: keyOf(declared.spec), id: declared.id };
    this.bindings = new QueueBindings(this, owner.parts.feed);
  }

  get ownerNodeId(): NodeId {
    return this.owner.nodeId;
  }

  get rules(): QueueRules {
    return this.owner.parts.stored.rulesOf(this.spec);
  }

  async publish(messages: readonly Published[]): Promise<Refusals> {
    if (this.#isDeleted) return NO_REFUSALS;
    const refuseAll = (error: QuireError): Refusals => new Map(messages.map((_message, position) => [position, error]));
    const link = this.owner.connect();
    if (link === undefined) return refuseAll(notConnected(this.owner.nodeId));
    if (link.isFull) return refuseAll(linkFull(this.owner.nodeId));
    try {
      const packed = messages.map(({ message }) => packMessage(message));
      const refusals = await link.ask(
        { kind: "publish", queue: this.address, delays: messages.map(({ delayMs }) => delayMs) },
        packed,
      );
      return new Map(refusals.map(([position, refusal]) => [position, fromOutcome(refusal) as QuireError]));
    } catch (thrown) {
      const message = `broker ${this.owner.nodeId} has not answered; ${describeObject("queue", this.spec)} may have the message`;
      return refuseAll(new QuireError("WRITE_OUTCOME_UNKNOWN", message, { cause: toRefusal(thrown) }));
    }
  }

  backlog(): Promise<void> | undefined {
    return this.owner.backlog();
  }

  consume(consumer: QueueConsumer, call: SessionCall): Promise<Subscription> {
    const { description, exclusive } = consumer;
    return this.request(call, async (link) => {
      const source = this.owner.newSourceId();
      await link.ask({
        kind: "consume",
        queue: this.address,
        ...pack({ source, description, exclusive, arguments: consumer.arguments }),
      });
      // The directory or the end of the link may have overtaken this continuation.
      if (this.#isDeleted) throw amqpQueueNotFound(this.spec);
      if (this.owner.connect() !== link) throw new NoAnswerError(notConnected(this.owner.nodeId), true);
      return new RemoteSubscription({ queue: this, link, id: source, events: consumer, call }, consumer);
    });
  }

  getter(events: DeliveryEvents, call: SessionCall): Getter {
    return new RemoteGetter(this, events, call);
  }

  count(context: CallContext): Promise<QueueCounts> {
    return this.request(context, (link) => link.ask({ kind: "count", queue: this.address }));
  }

  purge(context: CallContext): Promise<number> {
    return this.request(context, (link) => link.ask({ kind: "purge", queue: this.address }));
  }

  touch(context: CallContext): Promise<QueueCounts> {
    return this.request(context, (link) => link.ask({ kind: "touch", queue: this.address }));
  }

  delete({ ifUnused, ifEmpty }: DeleteOptions, context: CallContext): Promise<number> {
    return this.request(context, (link) => link.ask({ kind: "delete", queue: this.address, ifUnused, ifEmpty })).catch(
      (thrown: unknown) => {
        if (toRefusal(thrown).reason === "QUEUE_NOT_FOUND") return 0;
        throw thrown;
      },
    );
  }

  setBinding(binding: ExchangeBinding, isBound: boolean, context: CallContext): Promise<void> {
    return this.request(context, (link) =>
      link.ask({ kind: "bind", queue: this.address, binding: packBinding(binding), isBound }),
    );
  }

  /**
   * Repeats a request that a broken link has left unanswered, until the queue returns or is forgotten.
   *
   * @throws QuireError QUEUE_NOT_FOUND, NOT_READY
   */
  async request<Answer>(context: CallContext, send: (link: GuestLink) => Promise<Answer>): Promise<Answer> {
    const { owner } = this;
    for (
      const retry = retries(owner.parts, context);
      ;
      await retry(`broker ${owner.nodeId}, which owns ${describeObject("queue", this.spec)}, does not answer`)
    ) {
      if (this.#isDeleted) throw amqpQueueNotFound(this.spec);
      const link = owner.isInDoubt ? undefined : owner.connect();
      try {
        if (link !== undefined) return await send(link);
      } catch (thrown) {
        if (!(thrown instanceof NoAnswerError)) throw thrown;
      }
      if (this.address.id === undefined) throw amqpQueueNotFound(this.spec);
    }
  }

  /** The queue has outlived a broken link. */
  survived(): void {
    for (const source of this.sources) source.queueSurvived();
  }

  deleted(): void {
    this.#isDeleted = true;
    for (const source of this.sources) source.queueDeleted();
  }
}

const linkFull = (owner: NodeId): QuireError =>
  new QuireError(
    "THROTTLED",
    `${temporaryLimits.refusalBytes} bytes wait for the temporary queues of broker ${owner}, which is the limit; ` +
      "try again",
    {
      retryAfterMs: temporaryLimits.redialMs,
    },
  );
