import { QuireError } from "../../base/errors.ts";
import { ifGiven } from "../../base/if-given.ts";
import { accessLimits } from "../../base/limits.ts";
import { shellWord } from "../../base/text/shell-word.ts";
import { userArgument } from "../access/access-options.ts";
import { userSummary } from "../access/access-output.ts";
import { readNewPassword } from "../access/read-password.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { durationWithin } from "../options/job-options.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson } from "../output/print.ts";

export const userUpdateCommand = command({
  usage: "user update <user>",
  summary: "Change the password or the roles of a user",
  positionals: userArgument,
  options: {
    "new-password": {
      type: "boolean",
      conflicts: "no-password",
      describe: "Ask for a new password, or read it from standard input",
    },
    "keep-old-password": {
      type: "string",
      requiresArg: true,
      describe: "The former password stays valid for this time, such as 1d. Default: it ends at once",
    },
    "no-password": { type: "boolean", describe: "Remove the password" },
    role: {
      type: "string",
      array: true,
      requiresArg: true,
      conflicts: "no-roles",
      describe: "Replace all roles by this one; can be given several times",
    },
    "no-roles": { type: "boolean", describe: "Remove all roles" },
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [
    [
      "$0 user update billing --new-password --keep-old-password 1d",
      "programs have a day to change to the new password",
    ],
    ["$0 user update alice --role ops --role billing", "exactly these two roles"],
  ],
  async run(args) {
    const keepMs = durationWithin("keep-old-password", args["keep-old-password"], {
      min: 0,
      max: accessLimits.keepOldPasswordMs,
    });
    const roles = args["no-roles"] === true ? [] : args.role;
    const changesPassword = args["new-password"] === true || args["no-password"] === true;
    if (keepMs !== undefined && !changesPassword)
      throw new QuireError("INVALID_FIELD", "--keep-old-password needs --new-password or --no-password");
    if (!changesPassword && roles === undefined)
      throw new QuireError(
        "INVALID_FIELD",
        "nothing to change; give --new-password, --no-password, --role or --no-roles",
      );
    const user = await withQuire(args, async (quire) => {
      const password = args["new-password"] === true ? await readNewPassword(args.user) : null;
      return await quire.security.updateUser(args.user, {
        ...(changesPassword && { password }),
        ...ifGiven("keepOldPasswordMs", keepMs),
        ...ifGiven("roles", roles),
      });
    });
    if (args.json) return printJson(user);
    print(`User ${user.name} is changed. It has ${userSummary(user)}.`);
    if (changesPassword && user.tokens.length > 0)
      print(`Its tokens stay valid. To see them: quire token list --user ${shellWord(user.name)}`);
  },
});
