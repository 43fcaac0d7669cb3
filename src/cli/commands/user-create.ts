import { ifGiven } from "../../base/if-given.ts";
import { shellWord } from "../../base/text/shell-word.ts";
import { userArgument } from "../access/access-options.ts";
import { userSummary } from "../access/access-output.ts";
import { readNewPassword } from "../access/read-password.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson } from "../output/print.ts";

export const userCreateCommand = command({
  usage: "user create <user>",
  summary: "Create a user. Asks for the password, or reads it from standard input",
  positionals: userArgument,
  options: {
    role: {
      type: "string",
      array: true,
      requiresArg: true,
      describe: "A role of the user, which rules can name; can be given several times",
    },
    "no-password": { type: "boolean", default: false, describe: "For a user who logs in with tokens or a certificate" },
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [
    ["$0 user create alice --role ops", "a person"],
    ["$0 user create billing --no-password && $0 token create --user billing", "a program"],
  ],
  async run(args) {
    const user = await withQuire(args, async (quire) => {
      const password = args["no-password"] ? undefined : await readNewPassword(args.user);
      return await quire.security.createUser(args.user, {
        ...ifGiven("password", password),
        ...ifGiven("roles", args.role),
      });
    });
    if (args.json) return printJson(user);
    print(
      `User ${user.name} is created with ${userSummary(user)}. ` +
        `To give it rights: quire rule allow ${shellWord(user.name)} write --topic TOPIC`,
    );
  },
});
