import type { Routing } from "../../../server/routing/routing.js";
import type { AmqpAdmin } from "../state/amqp-info.js";
import type { AmqpParts } from "./amqp-parts.js";
import type { RelayOptions } from "./temporary/temporary-parts.js";
import type { ConfirmNeeds } from "./topology-port.js";

/** `Routing` with the parts that only AMQP uses. */
export interface AmqpRouting extends Routing {
  readonly amqp: AmqpParts;
  readonly amqpAdmin: AmqpAdmin;
  /** Connects the temporary queues with other brokers. */
  readonly relay: RelayOptions | undefined;
  /** The setting `amqp.confirmNeeds`. */
  readonly amqpConfirmNeeds: ConfirmNeeds;
  /** The setting `amqp.suspendedRouteMs`. */
  readonly suspendedRouteMs: number;
}
