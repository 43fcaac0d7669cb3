import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption, yesOption } from "../options/shared-options.ts";
import { paragraph, print, printJson } from "../output/print.ts";
import { isConfirmed } from "../output/prompt.ts";

export const clusterUpgradeCommand = command({
  usage: "cluster upgrade",
  summary: "Finish an upgrade: let the cluster use the formats and features of the new release",
  options: { ...yesOption, ...jsonOption, ...connectionOptions },
  examples: [
    ["$0 cluster status", "first see whether every broker runs the new release"],
    ["$0 cluster upgrade", "then finish; afterwards, no broker can return to its earlier release"],
  ],
  async run(args) {
    const question = "After this step, no broker can return to its earlier release.";
    if (!(await isConfirmed({ question, word: "upgrade", yes: args.yes }))) return;
    const { before, featureLevel } = await withQuire(args, async (quire) => {
      const { featureLevel: before } = await quire.cluster();
      return { before, featureLevel: await quire.raiseFeatureLevel() };
    });
    if (args.json) return printJson({ before, featureLevel });
    print(
      paragraph(
        before === featureLevel
          ? `Nothing to upgrade: the cluster uses feature level ${featureLevel}, ` +
              "the newest that its controller supports."
          : `The upgrade is finished: the cluster uses feature level ${featureLevel} instead of ${before}.`,
      ),
    );
  },
});
