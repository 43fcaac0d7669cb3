import type { Permission } from "../../../../base/access/access.ts";
import type { QuireError } from "../../../../base/errors.ts";
import type { JoinedSubscribers } from "../../../../server/routing/crossing.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import { preconditionFailed } from "../../model/amqp-refusals.ts";
import type { AmqpMessage } from "../../model/message.ts";
import { delayMsOf } from "../../model/message-delay.ts";
import { routingKeysOf } from "../../model/routing-keys.ts";
import type { AmqpName } from "../../model/topology.ts";
import type { AmqpQueue, Published, Refusals } from "../amqp-queue.ts";
import type { Route } from "../topology-port.ts";
import { nameOf, outgoingMessage } from "./convert.ts";

/** A queue, or the subscribers of MQTT. */
export type Target = AmqpQueue | SubscribersTarget;

/** The subscribers of MQTT. They take the messages of their exchange like one queue that is bound with `#`. */
export class SubscribersTarget {
  readonly kind = "subscribers";
  readonly wasDeletedEmpty = false;
  readonly #exchange: AmqpName;
  readonly #subscribers: JoinedSubscribers;

  constructor(exchange: AmqpName, subscribers: JoinedSubscribers) {
    this.#exchange = exchange;
    this.#subscribers = subscribers;
  }

  /**
   * Whether a message is for the subscribers too, and otherwise the reason why its publisher may not send it.
   *
   * @throws QuireError PRECONDITION_FAILED
   */
  takes(message: AmqpMessage, { exchanges = [], queues }: Route, call: SessionCall): boolean | QuireError {
    const passed = [...exchanges];
    const at = passed.findIndex((exchange) => this.#isJoined(exchange));
    if (at < 0) {
      const isRelayed = call.permissions !== undefined && queues.some((queue) => this.#relays(queue));
      return (isRelayed && this.#denialOf(message, call)) || false;
    }
    const denial = this.#denialOf(message, call);
    if (denial !== undefined) return denial;
    const outgoing = outgoingMessage(message);
    if (!this.#subscribers.admits(outgoing.name)) return false;
    if (passed.slice(0, at + 1).some(({ type }) => type === "x-delayed-message") && delayMsOf(message) > 0)
      throw preconditionFailed(
        `the MQTT subscribers of exchange '${this.#exchange.name}' would ignore x-delay; leave it out`,
      );
    return this.#subscribers.refusalOf(outgoing, call) ?? true;
  }

  /** Returns the denials that concern a message in this exchange. Undefined for any other exchange. */
  needsIn(exchange: AmqpName, operation: "read" | "write", message: AmqpMessage): Permission[] | undefined {
    return this.#isJoined(exchange)
      ? this.#subscribers.needsOf(operation, routingKeysOf(message).map(nameOf))
      : undefined;
  }

  #isJoined({ vhost, name }: AmqpName): boolean {
    return name === this.#exchange.name && vhost === this.#exchange.vhost;
  }

  /** Whether the dead letters of a queue enter this exchange with the keys that their publishers have chosen. */
  #relays({ spec, rules: { deadLetterExchange: name, deadLetterRoutingKey } }: AmqpQueue): boolean {
    return name !== undefined && deadLetterRoutingKey === undefined && this.#isJoined({ vhost: spec.vhost, name });
  }

  /** Each routing key reaches the queues that get the messages of devices, even one that is no MQTT topic. */
  #denialOf(message: AmqpMessage, call: SessionCall): QuireError | undefined {
    return call.permissions && this.#subscribers.denialOf(routingKeysOf(message).map(nameOf), call);
  }

  /** Whether the queue needs no copy, because it has adopted the topic that stores this name for the subscribers. */
  feeds({ topic }: AmqpQueue, name: string): boolean {
    return topic !== undefined && topic === this.#subscribers.topicOf(name);
  }

  /** Repeats the checks of `takes` that depend on rules. @throws QuireError */
  check(messages: readonly Published[], call: SessionCall): void {
    for (const { message } of messages) {
      const refusal = this.#denialOf(message, call) ?? this.#subscribers.refusalOf(outgoingMessage(message), call);
      if (refusal !== undefined) throw refusal;
    }
  }

  /** See `AmqpQueue.publish`. */
  publish(messages: readonly Published[], call: SessionCall): Promise<Refusals> {
    return this.#subscribers.publish(
      messages.map(({ message }) => outgoingMessage(message)),
      call,
    );
  }

  backlog(call: SessionCall): Promise<void> | undefined {
    return this.#subscribers.backlog(call);
  }
}
