import { QuireError } from "../../base/errors.js";
import { systemClock } from "../../base/system-ports.js";
import { shellWord } from "../../base/text/shell-word.js";
import { formatTime } from "../access/access-output.js";
import { command } from "../command-line/command.js";
import { connectionOptions, withQuire } from "../options/connection.js";
import { jsonOption } from "../options/shared-options.js";
import { print, printJson, table } from "../output/print.js";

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
