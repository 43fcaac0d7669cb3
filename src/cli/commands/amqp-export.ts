import { anyVhostOption } from "../amqp/amqp-options.js";
import { command } from "../command-line/command.js";
import { connectionOptions, withQuire } from "../options/connection.js";
import { jsonOption } from "../options/shared-options.js";
import { printJson } from "../output/print.js";

export const amqpExportCommand = command({
  usage: "amqp export",
  summary: "Print the stored objects as RabbitMQ's definitions, without users and messages",
  options: { ...anyVhostOption, json: { ...jsonOption.json, describe: "Print errors as JSON too" }, ...connectionOptions },
  examples: [["$0 amqp export --vhost shop", "one virtual host, for an import into another"]],
  run: async (args) => printJson(await withQuire(args, (quire) => quire.amqp().exportDefinitions({ vhost: args.vhost }))),
});
