import type { Routing } from "../../../server/routing/routing.js";
import type { AmqpParts } from "./amqp-parts.js";

/** `Routing` with the parts that only AMQP uses. */
export interface AmqpRouting extends Routing {
  readonly amqp: AmqpParts;
}
