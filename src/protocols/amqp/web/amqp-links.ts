/** The addresses of the AMQP pages. Names are parameters, because they can be `..` or empty. */
import type { AmqpName } from "../../../client/index.ts";
import { withQuery } from "../../../console/web/shell/requests.ts";

export const amqpLinks = {
  list: (vhost: string, kind: string, contains?: string): string => withQuery("/amqp", { vhost, kind, contains }),
  object: (kind: "queue" | "exchange", { vhost, name }: AmqpName): string =>
    withQuery(`/amqp/${kind}`, { vhost, name }),
};
