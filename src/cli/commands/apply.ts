import { command } from "../command-line/command.ts";
import { ExitCode } from "../command-line/exit-codes.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { dryRunOption, jsonOption, yesOption } from "../options/shared-options.ts";
import { planJson, planLines } from "../output/cluster-plan-text.ts";
import { plural, print, printJson, printMessage } from "../output/print.ts";
import { isConfirmed } from "../output/prompt.ts";
import { pendingInTopics, printJsonWith, printPending } from "../status/pending-changes.ts";

export const applyCommand = command({
  usage: "apply <file>",
  summary: "Show how the cluster differs from a file, and make it match. Can be repeated",
  positionals: { file: { type: "string", demandOption: true, describe: "YAML or JSON in the format of quire export" } },
  options: {
    ...dryRunOption,
    check: {
      type: "boolean",
      default: false,
      describe: `Only compare, and exit with ${ExitCode.drift} if the cluster differs. Needs no right to change it`,
    },
    prune: {
      type: "boolean",
      default: false,
      describe: "Delete the objects that the file's sections do not list, with their data",
    },
    "allow-loss": {
      type: "boolean",
      default: false,
      describe: "Accept changes that delete or endanger data, such as a shorter retention or fewer replicas",
    },
    ...yesOption,
    ...jsonOption,
    ...connectionOptions,
    timeout: { ...connectionOptions.timeout, default: "60s", describe: "Give up if one request takes longer" },
  },
  examples: [
    ["$0 apply cluster.yaml", "creates and changes, but deletes and shortens nothing"],
    ["$0 apply cluster.yaml --check --prune", "detects drift, including objects that the file lacks"],
  ],
  async run(args) {
    // Loaded only here, because `--help` needs neither YAML nor the client.
    const { problemLines, readClusterFile } = await import("../../tools/cluster-file/cluster-file.ts");
    const { planChanges } = await import("../../tools/cluster-file/plan-changes.ts");
    const { checkPlan } = await import("../../tools/cluster-file/apply-plan.ts");
    const { stateKinds } = await import("../../installed/state-kinds.ts");
    const file = readClusterFile(args.file, stateKinds);
    await withQuire(args, async (quire) => {
      const plan = await planChanges(quire, file, { prunes: args.prune, environment: process.env });
      if (plan.warning !== undefined && !args.json) printMessage(`quire: ${plan.warning}`);
      if (!args.json) for (const line of planLines(plan)) print(line);
      const finish = (text: string): void =>
        args.json ? printJson({ applied: false, ...planJson(plan) }) : print(text);
      if (plan.changes.length + plan.conflicts.length === 0) return finish("The cluster matches the file.");
      if (args.check) {
        process.exitCode = ExitCode.drift;
        return finish([...problemLines(file.path, plan.conflicts), "The cluster differs from the file."].join("\n"));
      }
      const run = await checkPlan(plan, { allowsLoss: args["allow-loss"] });
      const changes = plural(plan.changes.length, "change");
      if (args["dry-run"]) return finish(`This would make ${changes}. Nothing was changed.`);
      const deletions = plan.changes.filter(({ kind }) => kind === "delete").length;
      const question = `This permanently deletes ${plural(deletions, "object")}, including any records and jobs.`;
      if (deletions > 0 && !(await isConfirmed({ question, word: "prune", yes: args.yes }))) return;
      await run();
      const pending = await pendingInTopics(
        quire,
        plan.changes.flatMap(({ changedTopic }) => changedTopic ?? []),
      );
      if (args.json) return printJsonWith({ applied: true, ...planJson(plan) }, pending);
      print(`Made ${changes}.`);
      printPending(pending);
    });
  },
});
