/** The commands that list the AMQP objects. */
import { formatCount, formatRate } from "../../../../base/text/format.ts";
import { command } from "../../../../cli/command-line/command.ts";
import { showReport, watchOption } from "../../../../cli/live/show-report.ts";
import { connectionOptions } from "../../../../cli/options/connection.ts";
import { jsonOption } from "../../../../cli/options/shared-options.ts";
import { table } from "../../../../cli/output/print.ts";
import type { AmqpKind, AmqpObjects } from "../../../../client/index.ts";
import { exchangeFeatures, exchangeName, pairsText, queueKind } from "../../web/amqp-model.ts";
import { anyVhostOption } from "./amqp-options.ts";

type Columns<Kind extends AmqpKind> = Readonly<
  Record<string, (object: AmqpObjects[Kind]) => string | number | undefined>
>;

const listCommand = <Kind extends AmqpKind>(kind: Kind, things: string, details: string, columns: Columns<Kind>) =>
  command({
    usage: `amqp ${kind} list`,
    summary: `List ${things}${details}`,
    options: {
      ...anyVhostOption,
      contains: { type: "string", requiresArg: true, describe: "Only names that contain this text" },
      ...watchOption,
      ...jsonOption,
      ...connectionOptions,
    },
    examples: [[`$0 amqp ${kind} list --contains order`, `the ${things} with "order" in their names`]],
    run: (args) =>
      showReport(args, {
        title: `quire amqp ${kind} list`,
        get: (quire) => quire.amqp().list(kind, { vhost: args.vhost, contains: args.contains }),
        json: (objects) => objects,
        text(objects) {
          const rows = objects.map((object) =>
            Object.values(columns)
              .map((cell) => cell(object) ?? "")
              .map((cell) => (cell === "" ? "-" : cell)),
          );
          return rows.length === 0 ? `No ${things}.` : table(Object.keys(columns), rows);
        },
      }),
  });

const VHOST = ({ vhost }: { readonly vhost: string }): string => vhost;
const ARGUMENTS = (object: { readonly arguments: Readonly<Record<string, unknown>> }): string =>
  pairsText(object.arguments);

export const amqpListCommands = {
  vhost: listCommand("vhost", "virtual hosts", " with the numbers of their objects", {
    VHOST: ({ name }) => name,
    QUEUES: ({ queues }) => queues,
    EXCHANGES: ({ exchanges }) => exchanges,
    BINDINGS: ({ bindings }) => bindings,
    POLICIES: ({ policies }) => policies,
  }),
  policy: listCommand("policy", "policies", "", {
    VHOST,
    POLICY: ({ name }) => name,
    PATTERN: ({ pattern }) => pattern,
    "APPLIES TO": ({ applyTo }) => applyTo,
    PRIORITY: ({ priority }) => priority,
    DEFINITION: ({ definition }) => pairsText(definition),
  }),
  exchange: listCommand("exchange", "exchanges", "", {
    VHOST,
    EXCHANGE: exchangeName,
    TYPE: ({ type }) => type,
    BINDINGS: ({ bindings }) => bindings,
    FEATURES: exchangeFeatures,
    ARGUMENTS,
  }),
  queue: listCommand("queue", "queues", " with their messages, consumers and topics", {
    VHOST,
    QUEUE: ({ name }) => name,
    KIND: queueKind,
    READY: ({ ready }) => formatCount(ready),
    UNACKED: ({ unacknowledged }) => formatCount(unacknowledged),
    DELAYED: ({ delayed }) => formatCount(delayed),
    CONSUMERS: ({ consumers }) => formatCount(consumers),
    IN: ({ publishedPerSecond }) => formatRate(publishedPerSecond),
    OUT: ({ deliveredPerSecond }) => formatRate(deliveredPerSecond),
    TOPIC: ({ topic }) => topic,
    POLICY: ({ policy }) => policy,
    ARGUMENTS: ({ arguments: { "x-queue-type": _shownAsKind, ...others } }) => pairsText(others),
  }),
  binding: listCommand("binding", "bindings", "", {
    VHOST,
    SOURCE: ({ source }) => source,
    DESTINATION: ({ destination }) => destination,
    TYPE: ({ destinationType }) => destinationType,
    "ROUTING KEY": ({ routingKey }) => routingKey,
    ARGUMENTS,
  }),
};
