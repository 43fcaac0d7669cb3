import { connectionNotFound, parseConnectionId } from "../../base/connections/connection-id.ts";
import { printable } from "../../base/text/printable.ts";
import type { ConnectionDescription } from "../../client/index.ts";
import { CLOSE_EFFECT } from "../../console/web/model/connections.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption, yesOption } from "../options/shared-options.ts";
import { print, printJson } from "../output/print.ts";
import { isAsked, isConfirmed } from "../output/prompt.ts";

export const connectionCloseCommand = command({
  usage: "connection close <id>",
  summary: "Close the connection of a client, which may then connect again",
  positionals: {
    id: { type: "string", demandOption: true, describe: "Id from quire connection list, such as 2-k3f9xa-17" },
  },
  options: { ...yesOption, ...jsonOption, ...connectionOptions },
  examples: [["$0 connection close 2-k3f9xa-17 --yes", "without confirmation; exit code 4 if it is not open"]],
  async run(args) {
    const { id, yes } = args;
    parseConnectionId(id);
    await withQuire(args, async (quire) => {
      if (isAsked(yes)) {
        const { items, unreportedBrokers } = await quire.connections().list({ id });
        if (items.length === 0 && unreportedBrokers.length === 0) throw connectionNotFound(id);
        if (
          !(await isConfirmed({
            question: `This closes connection ${id}${factsOf(items[0])}.\n${CLOSE_EFFECT}`,
            word: "close",
            yes,
          }))
        )
          return;
      }
      await quire.connections().close(id);
      if (args.json) printJson({ id, closed: true });
      else print(`Connection ${id} is closed.`);
    });
  },
});

function factsOf(connection: ConnectionDescription | undefined): string {
  if (connection === undefined) return "";
  const { protocol, address, user, clientId } = connection;
  return printable(
    `: ${protocol} from ` +
      `${address}${clientId === "" ? "" : `, client id ${clientId}`}${user === undefined ? "" : `, user ${user}`}`,
  );
}
