import { command } from "../../../../cli/command-line/command.js";
import { connectionOptions, withQuire } from "../../../../cli/options/connection.js";
import { jsonOption } from "../../../../cli/options/shared-options.js";
import { printJson, printMessage } from "../../../../cli/output/print.js";
import { suspendedIn } from "../../../../tools/state-kinds/authored-routes.js";
import { accessOf, findLeftOut } from "../../../../tools/state-kinds/searches.js";
import { amqpRoutes } from "../authored-routes.js";
import { anyVhostOption } from "./amqp-options.js";

export const amqpExportCommand = command({
  usage: "amqp export",
  summary: "Print the stored objects as RabbitMQ's definitions, without users and messages",
  options: {
    ...anyVhostOption,
    json: { ...jsonOption.json, describe: "Print errors as JSON too" },
    ...connectionOptions,
  },
  examples: [["$0 amqp export --vhost shop", "one virtual host, for an import into another"]],
  run: (args) =>
    withQuire(args, async (quire) => {
      printJson(await quire.amqp().exportDefinitions({ vhost: args.vhost }));
      const leftOut = await findLeftOut({ "users, rules and quotas": () => accessOf(quire) });
      if (leftOut.length > 0)
        printMessage(`quire: the definitions leave out ${leftOut.join("; ")}. quire export has them`);
      const list = async () => amqpRoutes(await quire.amqp().storedObjects({ vhost: args.vhost, withAuthors: true }));
      for (const text of await findLeftOut({ "authors of routes": () => suspendedIn(quire, list) }))
        printMessage(`quire: the definitions leave out ${text}`);
    }),
});
