import { printable } from "../../base/text/printable.ts";
import { formatRoles, rulesTable } from "../access/access-output.ts";
import { command } from "../command-line/command.ts";
import { connectionOf, connectionOptions, withConnection } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson, properties } from "../output/print.ts";

export const whoamiCommand = command({
  usage: "whoami",
  summary: "Show as which user commands run, and what this user may do",
  options: { ...jsonOption, ...connectionOptions },
  examples: [["$0 whoami --profile staging", "also tests the connection and the credential"]],
  async run(args) {
    const connection = await connectionOf(args);
    const caller = await withConnection(connection, args.timeout, (quire) => quire.security.caller());
    const { brokers, tls = false } = connection.cluster;
    if (args.json) return printJson({ ...caller, credential: caller.credential ?? null, brokers, tls });
    const { user, credential, roles, unrestricted, rules } = caller;
    const restricted = rules.length === 0 ? "none: no rule applies to this user" : "by these rules:";
    print(
      properties([
        [
          "User",
          credential === undefined
            ? "not logged in"
            : printable(`${user}, by ${credential === "jwt" ? "JWT" : credential}`),
        ],
        ["Roles", printable(formatRoles(roles))],
        ["Brokers", `${brokers.join(", ")}, ${tls ? "with" : "without"} TLS`],
        ["Rights", unrestricted ? "all, regardless of rules" : restricted],
      ]),
    );
    if (!unrestricted && rules.length > 0) print(`\n${rulesTable(rules)}`);
  },
});
