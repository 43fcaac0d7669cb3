import { allows, type Permissions } from "../../../../base/access/access.ts";
import { toImpersonate } from "../../model/amqp-permissions.ts";

/**
 * Needs a rule that names the operation. Consumers trust `user-id`, so `all` does not include it, and neither does a
 * caller to whom no rules apply. RabbitMQ's administrators are no impersonators either.
 */
export function mayImpersonate(permissions: Permissions | undefined, vhost: string): boolean {
  const explicit = permissions?.rules.filter(({ deny, operation }) => deny || operation !== "all");
  return allows(explicit ?? [], toImpersonate(vhost));
}
