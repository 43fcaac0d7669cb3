import type { Routing } from "../../../server/routing/routing.ts";
import type { AmqpConfig } from "../model/amqp-settings.ts";
import type { AmqpAdmin } from "../state/amqp-info.ts";
import type { AmqpTransactions } from "./amqp-transactions.ts";
import type { SubscribersTarget } from "./crossing/subscribers-target.ts";
import type { IgnoredSettings } from "./ignored-settings.ts";
import type { RabbitmqCounters } from "./rabbitmq-counters.ts";
import type { RelayOptions, TemporaryQueues } from "./temporary/temporary-port.ts";
import type { AmqpCalls } from "./topology/amqp-calls.ts";
import type { Topology } from "./topology-port.ts";
import type { UsageLimits } from "./usage-limits.ts";

/** `Routing` with the parts that only AMQP uses. */
export interface AmqpRouting extends Routing {
  readonly amqp: AmqpParts;
  readonly amqpAdmin: AmqpAdmin;
  /** Connects the temporary queues with other brokers. */
  readonly relay: RelayOptions | undefined;
  readonly amqpConfig: AmqpConfig;
}

/** The services of AMQP. Every broker has them, because any broker may lead a queue or be the controller. */
export interface AmqpParts {
  readonly topology: Topology;
  readonly calls: AmqpCalls;
  readonly temporary: TemporaryQueues;
  readonly limits: UsageLimits;
  readonly transactions: AmqpTransactions;
  readonly ignored: IgnoredSettings;
  /** Present with the setting `amqp.rabbitmqMetrics`. */
  readonly counters: RabbitmqCounters | undefined;
  /** Present with the setting `mqtt.exchange`. */
  subscribers?: SubscribersTarget;
}
