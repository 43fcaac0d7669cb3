import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { fitText } from "../../base/text/fit-text.ts";
import { formatByteRate, formatCount, formatDuration, formatRate, UNKNOWN } from "../../base/text/format.ts";
import { printable } from "../../base/text/printable.ts";
import type {
  ConnectionDescription,
  ConnectionOrder,
  ConnectionPage,
  ListConnectionsOptions,
  Quire,
} from "../../client/index.ts";
import {
  furtherText,
  kindText,
  missingBrokerTexts,
  sortedSubscriptions,
  subscriptionName,
} from "../../console/web/model/connections.ts";
import { allListeners } from "../../node/settings.ts";
import { command } from "../command-line/command.ts";
import { showReport, watchOption } from "../live/show-report.ts";
import { connectionOptions } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { paragraph, plural, table } from "../output/print.ts";

const ORDERS = {
  age: "age",
  rate: "traffic",
  in: "bytesIn",
  out: "bytesOut",
  requests: "requests",
} as const satisfies Record<string, ConnectionOrder>;
const PROTOCOLS = ["grpc", ...allListeners.flatMap(({ name, repeats }) => (repeats ? [] : name))];
const NAME_COLUMNS = 32;
const SUBSCRIPTIONS_SHOWN = 2;

const text = (describe: string) => ({ type: "string", requiresArg: true, describe }) as const;

export const connectionListCommand = command({
  usage: "connection list",
  summary: "List the connections of clients to all brokers, with their users, rates and subscriptions",
  options: {
    broker: { type: "number", requiresArg: true, describe: "Only connections to the broker with this node id" },
    user: text("Only connections of this user"),
    "client-id": text("Only connections with this client id"),
    protocol: {
      choices: PROTOCOLS,
      requiresArg: true,
      describe: "Only connections with this protocol, with or without TLS",
    },
    topic: text("Only connections that read this topic, or work on one of its queue groups"),
    contains: text("Only connections with this text in their id, address, user, client id or subscriptions"),
    sort: {
      choices: Object.keys(ORDERS) as (keyof typeof ORDERS)[],
      default: "age",
      describe: "The oldest first, or the busiest: by bytes in both directions (rate), in one, or by requests",
    },
    limit: {
      type: "number",
      requiresArg: true,
      default: 100,
      describe: "Show at most this many connections; 0 shows all",
    },
    ...watchOption,
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [
    [
      "$0 connection list --sort rate --limit 10",
      "the ten busiest; IN comes from the client, and rates cover the last five to ten seconds",
    ],
    ["$0 connection list --topic orders", "who reads the topic orders"],
    [
      "$0 connection list --user billing --limit 0 --json",
      "all connections of a user, with whole names and up to 100 subscriptions each",
    ],
  ],
  run(args) {
    const { broker: nodeId, user, "client-id": clientId, protocol, topic, contains } = args;
    // An empty text is usually an unset shell variable. It would select every connection, which a script might then
    // close.
    const empty = (["user", "client-id", "topic", "contains"] as const).find((name) => args[name] === "");
    if (empty !== undefined)
      throw new QuireError("INVALID_FIELD", `--${empty} is empty; give it a value, or leave it out`);
    const selection = { nodeId, user, clientId, protocol, topic, contains };
    const isSelected = Object.values(selection).some((value) => value !== undefined);
    return showReport(args, {
      title: "quire connection list",
      get: (quire) =>
        listUpTo(
          quire,
          { ...selection, order: ORDERS[args.sort as keyof typeof ORDERS] },
          args.limit || Number.POSITIVE_INFINITY,
        ),
      json: ({ items, total, unreportedBrokers }) => ({ connections: items, total, unreportedBrokers }),
      text: (list) => listText(list, isSelected),
    });
  },
});

/** Joins pages. A broker counts as missing if any page lacks it. */
async function listUpTo(quire: Quire, options: ListConnectionsOptions, countMax: number): Promise<ConnectionPage> {
  const byId = new Map<string, ConnectionDescription>();
  const unreported = new Set<number>();
  for (let after: string | undefined; ;) {
    const page = await quire
      .connections()
      .list({ ...options, after, pageSize: Math.min(limits.pageSize, countMax - byId.size) });
    for (const connection of page.items) byId.set(connection.id, connection);
    for (const nodeId of page.unreportedBrokers) unreported.add(nodeId);
    after = page.next;
    if (after === undefined || byId.size >= countMax)
      return { ...page, items: [...byId.values()], unreportedBrokers: [...unreported] };
  }
}

function listText(list: ConnectionPage, isSelected: boolean): string {
  const { items, total, next } = list;
  const omitted =
    next === undefined
      ? []
      : [`Showing ${formatCount(items.length)} of ${plural(total, "connection")}. --limit 0 shows all.`];
  const notes = [...omitted, ...missingBrokerTexts(list)];
  const none = isSelected ? "No connection matches." : "No connections.";
  return [
    items.length === 0 ? none : tableOf(items),
    ...(notes.length === 0 ? [] : ["", ...notes.map(paragraph)]),
  ].join("\n");
}

const tableOf = (connections: readonly ConnectionDescription[]): string =>
  table(
    ["CONNECTION", "PROTOCOL", "TLS", "USER", "CLIENT ID", "ADDRESS", "AGE", "IN", "OUT", "REQUESTS", "SUBSCRIPTIONS"],
    connections.map((connection) => [
      connection.id,
      connection.protocol,
      connection.tls ? "yes" : "no",
      userText(connection),
      nameText(connection.clientId),
      connection.address,
      formatDuration(connection.openMs),
      formatByteRate(connection.bytesIn),
      formatByteRate(connection.bytesOut),
      formatRate(connection.requests),
      subscriptionsText(connection),
    ]),
  );

const nameText = (name: string): string => fitText(printable(name), NAME_COLUMNS) || UNKNOWN;

const userText = ({ user, credential, otherUsers }: ConnectionDescription): string =>
  user === undefined
    ? UNKNOWN
    : `${nameText(user)} (${credential})${otherUsers.length === 0 ? "" : ` +${otherUsers.length}`}`;

function subscriptionsText(connection: ConnectionDescription): string {
  const first = sortedSubscriptions(connection).slice(0, SUBSCRIPTIONS_SHOWN);
  const names = first
    .map((subscription) => `${kindText(subscription)} ${nameText(subscriptionName(subscription))}`)
    .join(", ");
  return [names, furtherText(connection, SUBSCRIPTIONS_SHOWN)].filter(Boolean).join(" ") || UNKNOWN;
}
