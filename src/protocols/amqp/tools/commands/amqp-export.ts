import { command } from "../../../../cli/command-line/command.ts";
import { connectionOptions, withQuire } from "../../../../cli/options/connection.ts";
import { jsonOption } from "../../../../cli/options/shared-options.ts";
import { printJson, printMessage } from "../../../../cli/output/print.ts";
import { suspendedIn } from "../../../../tools/state-kinds/authored-routes.ts";
import { accessOf, findLeftOut } from "../../../../tools/state-kinds/searches.ts";
import { amqpRoutes } from "../authored-routes.ts";
import { anyVhostOption } from "./amqp-options.ts";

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
