import { QuireError } from "../../base/errors.ts";
import type { Quire } from "../../client/index.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson } from "../output/print.ts";

export const tokenDeleteCommand = command({
  usage: "token delete <id>",
  summary: "Revoke an API token or access key, and end the streams that it has opened",
  positionals: {
    id: { type: "string", demandOption: true, describe: "Id of the token, as quire token list shows it" },
  },
  options: {
    user: {
      type: "string",
      requiresArg: true,
      describe: "The user of the token. Default: the user that quire token list shows for it",
    },
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [["$0 token delete 5f1c9a7e20b4d836", "the id is also the part of the token after quire_"]],
  async run(args) {
    await withQuire(args, async (quire) =>
      quire.security.deleteToken(args.id, { user: args.user ?? (await ownerOf(quire, args.id)) }),
    );
    if (args.json) return printJson({ deleted: args.id });
    print(`Token ${args.id} is revoked.`);
  },
});

/** @throws QuireError TOKEN_NOT_FOUND */
async function ownerOf(quire: Quire, id: string): Promise<string> {
  const owner = (await quire.security.users()).find(({ tokens }) => tokens.some((token) => token.id === id));
  // The message leaves out the argument, which may be a whole token with its secret.
  if (owner === undefined) throw new QuireError("TOKEN_NOT_FOUND", "no token that quire token list shows has this id");
  return owner.name;
}
