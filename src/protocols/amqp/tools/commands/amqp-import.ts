import { formatCount } from "../../../../base/text/format.ts";
import { command } from "../../../../cli/command-line/command.ts";
import { ExitCode } from "../../../../cli/command-line/exit-codes.ts";
import { connectionOptions, withQuire } from "../../../../cli/options/connection.ts";
import { dryRunOption, jsonOption, passwordsOnlyOption } from "../../../../cli/options/shared-options.ts";
import { importText } from "../../../../cli/output/import-text.ts";
import { print, printJson, printMessage } from "../../../../cli/output/print.ts";
import { showProgressBar } from "../../../../cli/output/progress-bar.ts";
import { readDefinitions } from "../../model/definitions-file.ts";

export const amqpImportCommand = command({
  usage: "amqp import <file>",
  summary:
    "Create the missing objects from RabbitMQ's definitions, and list those that do not carry over. Can be repeated",
  positionals: { file: { type: "string", demandOption: true, describe: "File from rabbitmqctl export_definitions" } },
  options: {
    vhost: {
      type: "string",
      requiresArg: true,
      describe: "Only this virtual host and its users. The file of a single virtual host is imported into it",
    },
    ...passwordsOnlyOption,
    ...dryRunOption,
    verbose: { type: "boolean", default: false, describe: "List every object that is created or left out" },
    ...jsonOption,
    ...connectionOptions,
    timeout: { ...connectionOptions.timeout, default: "60s", describe: "Give up if one request takes longer" },
  },
  examples: [
    ["$0 amqp import definitions.json --dry-run", "show what would be created, what exists and what conflicts"],
    [
      "$0 amqp import definitions.json",
      "the exit code is 1 if an object conflicts or is refused; all others are imported",
    ],
  ],
  async run(args) {
    const { readDefinitionsFile } = await import("./read-definitions-file.ts");
    // A wrong file is reported without a cluster.
    const file = readDefinitions(await readDefinitionsFile(args.file), args.vhost);
    const dryRun = args["dry-run"];
    const entries = await withQuire(args, async (quire) => {
      const bar = showProgressBar(dryRun ? "Checking" : "Importing", { orLines: !args.json });
      let isBegun = false;
      const onProgress = (done: number, total: number): void => {
        isBegun = true;
        bar.update(done / total, () => `${formatCount(done)} of ${formatCount(total)}`);
      };
      try {
        return await quire
          .amqp()
          .importDefinitions(file, { dryRun, passwordsOnly: args["passwords-only"], onProgress })
          .finally(() => bar.stop());
      } catch (thrown) {
        if (isBegun && !dryRun && !args.json)
          printMessage("The import is not complete. To continue it, run the command again.");
        throw thrown;
      }
    });
    if (entries.some(({ outcome }) => outcome === "conflict" || outcome === "failed"))
      process.exitCode = ExitCode.failed;
    if (args.json) return printJson({ dryRun, entries });
    print(importText(entries, { isDryRun: dryRun, isVerbose: args.verbose }));
  },
});
