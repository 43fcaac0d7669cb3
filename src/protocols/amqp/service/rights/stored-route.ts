import type { Permission } from "../../../../base/access/access.ts";
import type { Authored } from "../../../../base/access/authors.ts";
import { finish } from "../../../../base/scheduler/sliced.ts";
import type { AmqpObject } from "../../model/descriptions.ts";
import { fieldOf, stringOf } from "../../model/field-table.ts";
import { ALTERNATE_EXCHANGE } from "../../model/policy-definition.ts";
import { amqpOf } from "../../state/local-amqp.ts";
import type { AmqpRouting } from "../amqp-routing.ts";
import { toApply } from "./declare-routes.ts";
import { toAlternate, toBind, toDeadLetter } from "./route-needs.ts";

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
