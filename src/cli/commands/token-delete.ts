import { command } from "../command-line/command.js";
import { connectionOptions, withQuire } from "../options/connection.js";
import { jsonOption } from "../options/shared-options.js";
import { ifGiven } from "../options/topic-settings.js";
import { print, printJson } from "../output/print.js";

export const tokenDeleteCommand = command({
  usage: "token delete <id>",
  summary: "Revoke an API token, and end the streams that it has opened",
  positionals: { id: { type: "string", demandOption: true, describe: "Id of the token, as quire token list shows it" } },
  options: { user: { type: "string", requiresArg: true, describe: "The user of the token. Default: you" }, ...jsonOption, ...connectionOptions },
  examples: [["$0 token delete 5f1c9a7e20b4d836 --user billing", "the id is also the part of the token after quire_"]],
  async run(args) {
    await withQuire(args, (quire) => quire.security.deleteToken(args.id, ifGiven("user", args.user)));
    if (args.json) return printJson({ deleted: args.id });
    print(`Token ${args.id} is revoked.`);
  },
});
