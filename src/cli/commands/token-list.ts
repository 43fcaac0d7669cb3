import { QuireError } from "../../base/errors.ts";
import { systemClock } from "../../base/system-ports.ts";
import { shellWord } from "../../base/text/shell-word.ts";
import { formatTime } from "../access/access-output.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson, table } from "../output/print.ts";

export const tokenListCommand = command({
  usage: "token list",
  summary: "List API tokens and access keys, without their secrets",
  options: {
    user: { type: "string", requiresArg: true, describe: "Only the tokens of this user" },
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [["$0 token list --user billing", "with the ids that quire token delete takes"]],
  async run(args) {
    const found = await withQuire(args, (quire) => quire.security.users({ prefix: args.user ?? "" }));
    const users = found.filter(({ name }) => args.user === undefined || name === args.user);
    if (args.user !== undefined && users.length === 0) {
      throw new QuireError("USER_NOT_FOUND", `user ${args.user} is not among the users that quire user list shows`, {
        details: { user: args.user },
      });
    }
    const tokens = users.flatMap(({ name, tokens: own }) => own.map((token) => ({ user: name, ...token })));
    if (args.json) return printJson(tokens);
    if (tokens.length === 0)
      return print(`No tokens. To create one: quire token create --user ${shellWord(args.user ?? "NAME")}`);
    const expiry = (ms: number | undefined): string =>
      ms === undefined ? "never" : `${formatTime(ms)}${ms <= systemClock.wallMs() ? ", expired" : ""}`;
    const rows = tokens.map(({ user, id, createdMs, expiresMs, description, accessKey }) => [
      user,
      id,
      accessKey ? "access key" : "API token",
      formatTime(createdMs),
      expiry(expiresMs),
      description,
    ]);
    print(table(["USER", "ID", "KIND", "CREATED", "EXPIRES", "DESCRIPTION"], rows));
  },
});
