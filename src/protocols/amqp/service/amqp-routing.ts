import type { Routing } from "../../../server/routing/routing.js";
import type { AmqpAdmin } from "../state/amqp-info.js";
import type { AmqpTransactions } from "./amqp-transactions.js";
import type { SubscribersTarget } from "./crossing/subscribers-target.js";
import type { RelayOptions, TemporaryQueues } from "./temporary/temporary-port.js";
import type { AmqpCalls } from "./topology/amqp-calls.js";
import type { ConfirmNeeds, Topology } from "./topology-port.js";
import type { UsageLimits } from "./usage-limits.js";

/** `Routing` with the parts that only AMQP uses. */
export interface AmqpRouting extends Routing {
  readonly amqp: AmqpParts;
  readonly amqpAdmin: AmqpAdmin;
  /** Connects the temporary queues with other brokers. */
  readonly relay: RelayOptions | undefined;
  /** The setting `amqp.confirmNeeds`. */
  readonly amqpConfirmNeeds: ConfirmNeeds;
  /** The setting `amqp.passiveDeclareNeeds`. */
  readonly passiveDeclareNeeds: "nothing" | "describe";
  /** The setting `amqp.suspendedRouteMs`. */
  readonly suspendedRouteMs: number;
  /** The setting `amqp.exactPriorities`. */
  readonly hasExactPriorities: boolean;
  /** The setting `amqp.keysInOnePartition`. It is off by default, because release 0.4.0 writes no keys there. */
  readonly hasKeysInOnePartition: boolean;
}

/** The services of AMQP. Every broker has them, because any broker may lead a queue or be the controller. */
export interface AmqpParts {
  readonly topology: Topology;
  readonly calls: AmqpCalls;
  readonly temporary: TemporaryQueues;
  readonly limits: UsageLimits;
  readonly transactions: AmqpTransactions;
  /** Present with the setting `mqtt.exchange`. */
  subscribers?: SubscribersTarget;
}
