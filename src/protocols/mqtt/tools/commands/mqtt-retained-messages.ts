/** The commands for retained MQTT messages. */
import { QuireError } from "../../../../base/errors.ts";
import { shown } from "../../../../base/shown.ts";
import { systemClock } from "../../../../base/system-ports.ts";
import { fitText } from "../../../../base/text/fit-text.ts";
import { formatBytes, formatDuration } from "../../../../base/text/format.ts";
import { printable } from "../../../../base/text/printable.ts";
import { command } from "../../../../cli/command-line/command.ts";
import { ExitCode } from "../../../../cli/command-line/exit-codes.ts";
import { connectionOptions, withQuire } from "../../../../cli/options/connection.ts";
import { jsonOption, yesOption } from "../../../../cli/options/shared-options.ts";
import { plural, print, printJson, printMessage, table } from "../../../../cli/output/print.ts";
import { isConfirmed } from "../../../../cli/output/prompt.ts";
import type { MqttMessage } from "../../../../client/index.ts";
import { DELETE_RETAINED_EFFECT } from "../../web/mqtt-model.ts";
import { limitOption, messageJson, messageText, pagesUpTo, payloadText, sections } from "./mqtt-output.ts";

const COLUMNS = { name: 80, payload: 48 };
const PREVIEW_BYTES = 256;

const common = { ...jsonOption, ...connectionOptions };
const ageOf = ({ timestampMs }: MqttMessage): string => formatDuration(Math.max(0, systemClock.wallMs() - timestampMs));

export const mqttRetainedCommand = command({
  usage: "mqtt retained [filter]",
  summary: "List retained messages",
  positionals: {
    filter: { type: "string", describe: "MQTT topic filter, with + and # as wildcards. Default: all MQTT topics" },
  },
  options: { ...limitOption, ...common },
  examples: [["$0 mqtt retained 'sensors/#' --limit 0 --json", "all that match, with whole payloads"]],
  async run({ filter, limit, ...args }) {
    const payloadBytesMax = args.json ? undefined : PREVIEW_BYTES;
    const pages = await withQuire(args, (quire) =>
      pagesUpTo(limit, (page) => quire.mqtt().retained({ filter, payloadBytesMax, ...page })),
    );
    const messages = pages.flatMap(({ items }) => items).sort((a, b) => (a.name < b.name ? -1 : 1));
    const isComplete = pages.at(-1)?.next === undefined;
    if (args.json) return printJson({ messages: messages.map(messageJson), isComplete });
    if (messages.length === 0) return print("No retained messages found.");
    const rows = messages.map((each) => [
      fitText(printable(each.name), COLUMNS.name),
      each.qos,
      ageOf(each),
      formatBytes(each.payloadBytes),
      fitText(payloadText(each), COLUMNS.payload),
    ]);
    print(
      sections(
        table(["NAME", "QOS", "AGE", "SIZE", "PAYLOAD"], rows),
        !isComplete && "There may be more. --limit 0 shows all.",
      ),
    );
  },
});

export const mqttMessageCommand = command({
  usage: "mqtt message <name>",
  summary: "Show the retained message of an MQTT topic",
  positionals: { name: { type: "string", demandOption: true, describe: "MQTT topic name" } },
  options: {
    raw: {
      type: "boolean",
      default: false,
      describe: "Write only the payload: unchanged to a file or pipe, and as text to a terminal",
    },
    ...common,
  },
  examples: [["$0 mqtt message cameras/7/still --raw > still.jpg", "exit code 4 if the MQTT topic has none"]],
  async run({ name, raw, ...args }) {
    if (raw && args.json)
      throw new QuireError("INVALID_FIELD", "--raw and --json exclude each other; give one of them");
    const message = await withQuire(args, (quire) => quire.mqtt().retainedMessage(name));
    if (message === undefined) {
      process.exitCode = ExitCode.notFound;
      return printMessage(
        printable(`quire: the MQTT topic ${shown(name)} has no retained message; "quire mqtt retained" lists them`),
      );
    }
    if (args.json) return printJson(messageJson(message));
    if (!raw) return print(messageText(message, ["Age", ageOf(message)]));
    if (message.payload === undefined)
      throw new QuireError("PERMISSION_DENIED", 'you may not read this MQTT topic; "quire whoami" shows your rules');
    process.stdout.write(process.stdout.isTTY ? `${payloadText(message)}\n` : message.payload);
  },
});

export const mqttDeleteRetainedCommand = command({
  usage: "mqtt delete-retained <filter>",
  summary: "Delete the retained messages that match a filter",
  positionals: {
    filter: { type: "string", demandOption: true, describe: "MQTT topic name, or a filter with + and # as wildcards" },
  },
  options: { ...yesOption, ...common },
  examples: [["$0 mqtt delete-retained 'sensors/7/#' --yes", "without confirmation"]],
  async run({ filter, yes, ...args }) {
    const question = `This deletes all retained messages that match ${printable(filter)}.\n${DELETE_RETAINED_EFFECT}`;
    if (!(await isConfirmed({ question, word: "delete", yes }))) return;
    const deleted = await withQuire(args, (quire) => quire.mqtt().deleteRetained(filter));
    if (args.json) printJson({ filter, deleted });
    else print(`Deleted ${plural(deleted, "retained message")}.`);
  },
});
