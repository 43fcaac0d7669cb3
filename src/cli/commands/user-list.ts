import { formatRoles } from "../access/access-output.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption, prefixOption } from "../options/shared-options.ts";
import { print, printJson, table } from "../output/print.ts";

export const userListCommand = command({
  usage: "user list",
  summary: "List users with their roles",
  options: { ...prefixOption, ...jsonOption, ...connectionOptions },
  examples: [["$0 user list", "users of an OpenID Connect provider are not stored, and not listed"]],
  async run(args) {
    const users = await withQuire(args, (quire) => quire.security.users({ prefix: args.prefix }));
    if (args.json) return printJson(users);
    if (users.length === 0) return print("No users. To create one: quire user create NAME");
    const rows = users.map(({ name, roles, hasPassword, tokens }) => [
      name,
      formatRoles(roles),
      hasPassword ? "yes" : "no",
      tokens.length,
    ]);
    print(table(["USER", "ROLES", "PASSWORD", "TOKENS"], rows));
  },
});
