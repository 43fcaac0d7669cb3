/** The texts about the AMQP objects that the console and the command line share. */
import type { AmqpObjects } from "../../../client/index.ts";

/** Formats arguments, or the definition of a policy. A text is quoted only if it would read as something else. */
export const pairsText = (pairs: Readonly<Record<string, unknown>>): string =>
  Object.entries(pairs)
    .map(
      ([name, value]) =>
        `${name}=${typeof value === "string" && /^(?!true$|false$|null$)[a-z][\w.:/-]*$/i.test(value) ? value : JSON.stringify(value)}`,
    )
    .join(" ");

export const exchangeName = ({ name }: { readonly name: string }): string => name || "(default)";

export const exchangeFeatures = ({
  durable,
  autoDelete,
  internal,
}: Omit<AmqpObjects["exchange"], "bindings">): string =>
  [!durable && "transient", autoDelete && "auto-delete", internal && "internal"]
    .filter((feature) => feature !== false)
    .join(", ");

export const queueKind = ({ kind, type, exclusive }: AmqpObjects["queue"]): string =>
  kind !== "temporary" ? type : exclusive ? "exclusive" : "temporary";

/** Every cluster has the virtual host `/` with its built-in exchanges. */
export const isInUse = ({ name, policies, exchanges, queues, bindings }: AmqpObjects["vhost"]): boolean =>
  name !== "/" || policies + exchanges + queues + bindings > 0;
