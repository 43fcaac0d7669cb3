import type { Permission } from "../../../../base/access/access.js";
import type { Authored } from "../../../../base/access/authors.js";
import { finish } from "../../../../base/scheduler/sliced.js";
import type { AmqpObject } from "../../model/descriptions.js";
import { fieldOf, stringOf } from "../../model/field-table.js";
import { ALTERNATE_EXCHANGE } from "../../model/policy-definition.js";
import { amqpOf } from "../../state/local-amqp.js";
import type { AmqpRouting } from "../amqp-routing.js";
import { toApply } from "./declare-routes.js";
import { toAlternate, toBind, toDeadLetter } from "./route-needs.js";

const ROUTE_KEYS = ["dead-letter-exchange", "dead-letter-routing-key", ALTERNATE_EXCHANGE];

/** Returns the route that a listed object declares, with the permissions that it needs for every message. */
export function storedRoute(
  routing: AmqpRouting,
  { kind, spec }: AmqpObject,
): (Authored & { needs(): Permission[] }) | undefined {
  const amqp = amqpOf(routing.view);
  switch (kind) {
    case "policy":
      return ROUTE_KEYS.some((key) => key in spec.definition)
        ? { authors: spec.authors, needs: () => finish(toApply({ routing }, spec)) }
        : undefined;
    case "exchange":
      return {
        authors: spec.authors,
        needs: () => toAlternate(spec, stringOf(fieldOf(spec.arguments, ALTERNATE_EXCHANGE)) ?? ""),
      };
    case "queue": {
      const queue = amqp.queue(spec);
      const exchange = queue?.rules.deadLetterExchange;
      return (
        queue && {
          authors: queue.authors,
          needs: () => (exchange === undefined ? [] : toDeadLetter(amqp, queue, exchange)),
        }
      );
    }
    case "binding":
      return { authors: spec.authors, needs: () => toBind(amqp, spec) };
    default:
      return undefined;
  }
}
