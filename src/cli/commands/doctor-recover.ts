import { unreachable } from "../../base/assert.ts";
import { QuireError } from "../../base/errors.ts";
import { shellWord } from "../../base/text/shell-word.ts";
import { brokersText } from "../../tools/doctor/finding.ts";
import type { RecoveryOutcome } from "../../tools/doctor/recovery/recover.ts";
import { command } from "../command-line/command.ts";
import { deepOption, doctorCommandWith } from "../doctor/doctor-options.ts";
import { lossText } from "../doctor/loss-text.ts";
import { brokerSettingOptions, resolveBrokerSettings, settingsFileOption } from "../options/broker-settings.ts";
import { jsonOption } from "../options/shared-options.ts";
import { paragraph, print, printJson } from "../output/print.ts";

export const doctorRecoverCommand = command({
  usage: "doctor recover",
  summary: "Show what is lost with brokers that are gone for good, and let the survivors continue without them",
  options: {
    lost: {
      type: "string",
      requiresArg: true,
      demandOption: true,
      describe: "Node ids of the brokers whose data is lost for good: 2,3. none: logs are damaged",
    },
    surveys: {
      type: "string",
      array: true,
      requiresArg: true,
      describe: "With several survivors: their files from quire doctor survey",
    },
    confirm: {
      type: "string",
      requiresArg: true,
      describe: "Carry out the plan with this code. Without it, nothing changes",
    },
    ...settingsFileOption,
    ...deepOption,
    ...jsonOption,
    ...brokerSettingOptions,
  },
  examples: [
    [
      "$0 doctor recover --lost 2,3 --config /etc/quire/quire.yaml",
      "on the stopped survivor: report what is kept and lost, and print the code",
    ],
    [
      "$0 doctor recover --lost 2,3 --confirm 5f0c2a9e --config /etc/quire/quire.yaml",
      "recover; repeat the command if it is interrupted",
    ],
    [
      "$0 doctor recover --lost 3,4,5 --surveys /tmp/broker-*.survey --config /etc/quire/quire.yaml",
      "on each of several survivors",
    ],
  ],
  async run(args) {
    const lost = parseLost(args.lost);
    const { config } = await resolveBrokerSettings(args, process.env);
    const { recover } = await import("../../tools/doctor/recovery/recover.ts");
    const surveyFiles = args.surveys ?? [];
    const outcome = await recover({ config, lost, surveyFiles, isDeep: args.deep, confirm: args.confirm });
    if (args.json) return printJson({ state: outcome.state, ...outcome.report });
    const given = [
      `--lost ${lost.join(",") || "none"}`,
      ...(surveyFiles.length > 0 ? ["--surveys", ...surveyFiles.map(shellWord)] : []),
      ...(args.deep ? ["--deep"] : []),
    ];
    print(
      outcomeText(outcome, lost, (code) => doctorCommandWith(args)(`recover ${given.join(" ")} --confirm ${code}`)),
    );
  },
});

/** @throws QuireError INVALID_FIELD */
function parseLost(text: string): number[] {
  if (text === "none") return [];
  if (/^\d{1,5}(,\d{1,5})*$/.test(text)) return text.split(",").map(Number);
  throw new QuireError("INVALID_FIELD", `--lost ${text} is not a list of node ids; write it like 2,3, or none`);
}

function outcomeText(
  outcome: RecoveryOutcome,
  lost: readonly number[],
  confirmation: (code: string) => string,
): string {
  switch (outcome.state) {
    case "planned": {
      const { report } = outcome;
      const where = report.survivors.length > 1 ? "on every survivor, with this code" : "here";
      const question =
        "Nothing was changed. A recovery cannot be undone: the data folders of the lost brokers can never rejoin. " +
        `To accept this, stop all programs that use the cluster, and run ${where}:`;
      return `${lossText(report)}\n\n${paragraph(question)}\n  ${confirmation(report.code)}`;
    }
    case "not-needed": {
      const replace =
        lost.length > 0
          ? ` Then start ${brokersText(lost)} with an empty data folder, or use quire broker replace.`
          : "";
      return paragraph(
        "No recovery is needed, and nothing was changed: the survivors have every quorum, and nothing is lost. " +
          `Start them.${replace}`,
      );
    }
    case "recovered":
    case "finished":
      return `The data folder is recovered.\n\n${nextSteps(lost)}`;
    case "already-recovered":
      return `The data folder was already recovered with this code.\n\n${nextSteps(lost)}`;
    default:
      return unreachable(outcome);
  }
}

const nextSteps = (lost: readonly number[]): string =>
  [
    "If there are other survivors, run the same command there. Then start all survivors.",
    ...(lost.length > 0
      ? [
          `Start ${brokersText(lost)} with an empty data folder, on any machine, ` +
            "or add brokers and use quire broker replace.",
        ]
      : []),
    "Wait until all replicas are filled: quire cluster status --wait",
    "Restart all programs that use the cluster.",
    "Make backups to a new destination from now on, because the cluster has a new id.",
  ]
    .map((step, at) => paragraph(`${at + 1}. ${step}`))
    .join("\n");
