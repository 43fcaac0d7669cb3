/** The commands for MQTT sessions and shared groups. */
import { QuireError } from "../../../../base/errors.ts";
import { systemClock } from "../../../../base/system-ports.ts";
import { fitText } from "../../../../base/text/fit-text.ts";
import { formatBytes, formatCount, formatDuration, UNKNOWN } from "../../../../base/text/format.ts";
import { printable } from "../../../../base/text/printable.ts";
import { command } from "../../../../cli/command-line/command.ts";
import { showReport, watchOption } from "../../../../cli/live/show-report.ts";
import { connectionOptions, withQuire } from "../../../../cli/options/connection.ts";
import { jsonOption, yesOption } from "../../../../cli/options/shared-options.ts";
import { plural, print, printJson, table } from "../../../../cli/output/print.ts";
import { isAsked, isConfirmed } from "../../../../cli/output/prompt.ts";
import { blockedReaderLines } from "../../../../cli/status/security-warnings.ts";
import type {
  MqttClient,
  MqttClientDetail,
  MqttCounts,
  MqttOrder,
  MqttPage,
  MqttSharedGroup,
  MqttSummary,
} from "../../../../client/index.ts";
import { MQTT_ORDERS, MQTT_STATES } from "../../model/descriptions.ts";
import { explainDrop } from "../../model/losses.ts";
import { DEFAULT_MQTT_TOPIC } from "../../model/mapping.ts";
import {
  DELETE_SESSION_EFFECT,
  expiryText,
  gapTexts,
  hostText,
  optionsText,
  sinceText,
  stateText,
} from "../../web/mqtt-model.ts";
import { factsText, limitOption, messageJson, messageText, pagesUpTo, sections } from "./mqtt-output.ts";

const NAME_COLUMNS = 64;
const COUNTS = ["BACKLOG", "IN FLIGHT", "LOST"];

const reportOptions = { ...watchOption, ...jsonOption, ...connectionOptions };
const listOptions = {
  sort: { choices: MQTT_ORDERS, default: "name", describe: "By name, or the largest first" },
  ...limitOption,
  ...reportOptions,
} as const;
const id = { type: "string", demandOption: true, describe: "Client id" } as const;
const text = (describe: string) => ({ type: "string", requiresArg: true, describe }) as const;

export const mqttStatusCommand = command({
  usage: "mqtt status",
  summary: "Show the totals of sessions, backlogs, and retained and dropped messages",
  options: reportOptions,
  examples: [["$0 mqtt status --watch", "again every two seconds"]],
  run: (args) =>
    showReport(args, {
      title: "quire mqtt status",
      async get(quire) {
        const summary = await quire.mqtt().summary();
        if (args.json) return { summary, warnings: [] };
        const { mappings } = await quire.mqtt().mappings();
        return { summary, warnings: await blockedReaderLines(quire, [{ topic: DEFAULT_MQTT_TOPIC }, ...mappings]) };
      },
      json: ({ summary }) => summary,
      text: ({ summary, warnings }) => sections(summaryText(summary), ...warnings),
    }),
});

export const mqttClientsCommand = command({
  usage: "mqtt clients",
  summary: "List the sessions, online and offline, with their backlogs",
  options: {
    state: { choices: MQTT_STATES, requiresArg: true, describe: "Only sessions with, or without, a connection" },
    broker: { type: "number", requiresArg: true, describe: "Only clients of the broker with this node id" },
    user: text("Only sessions of this user"),
    contains: text("Only sessions with this text in their client id or user"),
    ...listOptions,
  },
  examples: [
    ["$0 mqtt clients --sort backlog --limit 10", "the ten largest backlogs"],
    ["$0 mqtt clients --state offline --limit 0 --json", "all offline sessions, with whole client ids"],
  ],
  run(args) {
    const { state, broker: nodeId, user, contains } = args;
    // An unset shell variable would select every session, which a script might then delete.
    const empty = (["user", "contains"] as const).find((name) => args[name] === "");
    if (empty !== undefined)
      throw new QuireError("INVALID_FIELD", `--${empty} is empty; give it a value, or leave it out`);
    const selection = { state, nodeId, user, contains, order: args.sort as MqttOrder };
    return showReport(args, {
      title: "quire mqtt clients",
      get: async (quire) =>
        joined(await pagesUpTo(args.limit, (page) => quire.mqtt().clients({ ...selection, ...page }))),
      json: ({ items, next: _next, ...rest }) => ({ clients: items, ...rest }),
      text: (list) => listText(list, "session", clientsTable),
    });
  },
});

export const mqttClientCommand = command({
  usage: "mqtt client <id>",
  summary: "Show a session with its subscriptions and will",
  positionals: { id },
  options: reportOptions,
  examples: [["$0 mqtt client sensor-7", "exit code 4 if it has no session"]],
  run: (args) =>
    showReport(args, {
      title: "quire mqtt client",
      get: (quire) => quire.mqtt().client(args.id),
      json: (client) => ({ ...client, will: client.will && messageJson(client.will) }),
      text: clientText,
    }),
});

export const mqttDeleteSessionCommand = command({
  usage: "mqtt delete-session <id>",
  summary: "Disconnect a client, and discard its subscriptions and backlog",
  positionals: { id },
  options: { ...yesOption, ...jsonOption, ...connectionOptions },
  examples: [["$0 mqtt delete-session sensor-7 --yes", "without confirmation; its will is sent"]],
  run: ({ id: clientId, yes, ...args }) =>
    withQuire(args, async (quire) => {
      if (isAsked(yes)) {
        const { backlog, inflight } = await quire.mqtt().client(clientId);
        const question =
          `This deletes the session ${printable(clientId)} with ${plural(backlog + inflight, "message")}.\n` +
          `${DELETE_SESSION_EFFECT}`;
        if (!(await isConfirmed({ question, word: "delete", yes }))) return;
      }
      await quire.mqtt().deleteSession(clientId);
      if (args.json) printJson({ clientId, deleted: true });
      else print(`The session ${printable(clientId)} is deleted.`);
    }),
});

export const mqttGroupsCommand = command({
  usage: "mqtt groups",
  summary: "List the groups of shared subscriptions",
  options: { contains: text("Only groups with this text in their filter"), ...listOptions },
  examples: [["$0 mqtt groups --sort backlog", "the largest backlog first"]],
  run: ({ contains, sort, limit, ...args }) =>
    showReport(args, {
      title: "quire mqtt groups",
      get: async (quire) =>
        joined(
          await pagesUpTo(limit, (page) => quire.mqtt().sharedGroups({ contains, order: sort as MqttOrder, ...page })),
        ),
      json: ({ items, total, unavailableCoordinators }) => ({ groups: items, total, unavailableCoordinators }),
      text: (list) => listText(list, "shared group", groupsTable),
    }),
});

export const mqttGroupCommand = command({
  usage: "mqtt group <filter>",
  summary: "Show a shared group with its members",
  positionals: {
    filter: { type: "string", demandOption: true, describe: "The shared subscription, as $share/GROUP/FILTER" },
  },
  options: reportOptions,
  examples: [["$0 mqtt group '$share/billing/meters/#'", "the quotes keep the shell from replacing $share"]],
  run: (args) =>
    showReport(args, {
      title: "quire mqtt group",
      get: (quire) => quire.mqtt().sharedGroup(args.filter),
      json: (group) => group,
      text(group) {
        const rows = group.clients.map((member) => [nameText(member.clientId), stateText(member), member.inflight]);
        const omitted =
          rows.length < group.members && `Showing ${formatCount(rows.length)} of ${plural(group.members, "member")}.`;
        return sections(groupsTable([group]), table(["MEMBER", "STATE", "IN FLIGHT"], rows), omitted);
      },
    }),
});

/** A part of the cluster counts as missing if any page lacks it. */
const joined = <Item>(pages: readonly MqttPage<Item>[]): MqttPage<Item> => ({
  ...(pages.at(-1) as MqttPage<Item>),
  items: pages.flatMap(({ items }) => items),
  unavailableCoordinators: [...new Set(pages.flatMap((page) => page.unavailableCoordinators))],
  unreportedBrokers: [...new Set(pages.flatMap((page) => page.unreportedBrokers ?? []))],
});

function listText<Item>(list: MqttPage<Item>, thing: string, tableOf: (items: readonly Item[]) => string): string {
  const { items, total, next } = list;
  const omitted =
    next !== undefined && `Showing ${formatCount(items.length)} of ${plural(total, thing)}. --limit 0 shows all.`;
  return sections(items.length === 0 ? `No ${thing}s found.` : tableOf(items), omitted, ...gapTexts(list));
}

const nameText = (name: string): string => fitText(printable(name), NAME_COLUMNS) || UNKNOWN;
const countsOf = ({ backlog, inflight, lost }: MqttCounts): string[] => [backlog, inflight, lost].map(formatCount);

function clientsTable(clients: readonly MqttClient[]): string {
  const nowMs = systemClock.wallMs();
  return table(
    ["CLIENT ID", "USER", "STATE", "FOR", "SUBSCRIPTIONS", ...COUNTS, "EXPIRES"],
    clients.map((each) => [
      nameText(each.clientId),
      nameText(each.user),
      stateText(each),
      sinceText(each, nowMs),
      each.subscriptions,
      ...countsOf(each),
      expiryText(each, nowMs),
    ]),
  );
}

const groupsTable = (groups: readonly MqttSharedGroup[]): string =>
  table(
    ["SHARED GROUP", "MEMBERS", "ONLINE", ...COUNTS],
    groups.map((group) => [nameText(group.filter), group.members, group.online, ...countsOf(group)]),
  );

function clientText(client: MqttClientDetail): string {
  const filters = client.filters.map((each) => [
    nameText(each.filter),
    each.qos,
    formatCount(each.backlog),
    optionsText(each),
  ]);
  return sections(
    clientsTable([client]),
    hostText(client),
    filters.length > 0 && table(["SUBSCRIPTION", "QOS", "BACKLOG", "OPTIONS"], filters),
    client.will === undefined
      ? "No will."
      : `WILL\n${messageText(client.will, ["Delay", formatDuration(client.willDelayMs)])}`,
  );
}

function summaryText(summary: MqttSummary): string {
  const { online, offline, retained, retainedBytes } = summary;
  const dropped = summary.dropped.map(({ reason, count }) => [reason, formatCount(count), explainDrop(reason).cause]);
  return sections(
    factsText([
      ["Sessions", `${formatCount(online)} online, ${formatCount(offline)} offline`],
      ["Subscriptions", formatCount(summary.subscriptions)],
      ["Shared groups", formatCount(summary.sharedGroups)],
      ["Backlog", formatCount(summary.backlog)],
      ["In flight", formatCount(summary.inflight)],
      ["Outbox", formatCount(summary.outbox)],
      [
        "Retained",
        retained === undefined
          ? "unknown, because a leader did not answer"
          : `${plural(retained, "message")}, ${formatBytes(retainedBytes)}`,
      ],
    ]),
    dropped.length > 0 && `Dropped since the brokers started:\n${table(["REASON", "MESSAGES", "CAUSE"], dropped)}`,
    ...gapTexts(summary),
  );
}
