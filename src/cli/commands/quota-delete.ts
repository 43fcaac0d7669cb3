import { quotaHolderOf, quotaHolderOptions } from "../access/access-options.ts";
import { command } from "../command-line/command.ts";
import { ExitCode } from "../command-line/exit-codes.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson } from "../output/print.ts";

export const quotaDeleteCommand = command({
  usage: "quota delete",
  summary: "Delete the quota of a user or a client id",
  options: { ...quotaHolderOptions, ...jsonOption, ...connectionOptions },
  examples: [
    ["$0 quota delete --user importer", "exit code 4 if there is no quota with exactly this user and client id"],
  ],
  async run(args) {
    const holder = quotaHolderOf(args);
    const deleted = await withQuire(args, async ({ security }) => {
      const exists = (await security.quotas()).some(
        ({ user, clientId }) => user === holder.user && clientId === holder.clientId,
      );
      // The list can be older than the controller's.
      await security.deleteQuota(holder);
      return exists;
    });
    if (!deleted) process.exitCode = ExitCode.notFound;
    if (args.json) return printJson({ ...holder, deleted });
    print(deleted ? "The quota is deleted." : "There is no such quota. To see all: quire quota list");
  },
});
