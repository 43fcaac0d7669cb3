import { userArgument } from "../access/access-options.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption, yesOption } from "../options/shared-options.ts";
import { print, printJson } from "../output/print.ts";
import { isConfirmed } from "../output/prompt.ts";

export const userDeleteCommand = command({
  usage: "user delete <user>",
  summary: "Delete a user with its tokens, rules and quotas, and end its streams",
  positionals: userArgument,
  options: { ...yesOption, ...jsonOption, ...connectionOptions },
  examples: [["$0 user delete alice --yes", "without confirmation"]],
  async run(args) {
    const question = `This deletes user ${args.user} with its tokens, rules and quotas. Programs that use it stop working. Its bindings, dead-letter routes and schedules go on.`;
    if (!(await isConfirmed({ question, word: args.user, yes: args.yes }))) return;
    await withQuire(args, (quire) => quire.security.deleteUser(args.user));
    if (args.json) return printJson({ deleted: args.user });
    print(`User ${args.user} is deleted, with its tokens, rules and quotas.`);
  },
});
