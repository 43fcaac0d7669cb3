import { measureMachine } from "../../node/machine-size.ts";
import { machineBrokers } from "../../server/config/machine-brokers.ts";
import { command } from "../command-line/command.ts";
import { ExitCode } from "../command-line/exit-codes.ts";
import { askCluster } from "../doctor/ask-cluster.ts";
import { deepOption, doctorCommandWith } from "../doctor/doctor-options.ts";
import { findingsText } from "../doctor/findings-text.ts";
import { brokerSettingOptions, resolveBrokerSettings, settingsFileOption } from "../options/broker-settings.ts";
import { connectionOptions } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson } from "../output/print.ts";

export const doctorCommand = command({
  usage: "doctor",
  summary: "Check a broker's data folder, settings, clock, disk and network, and say what to do",
  options: {
    ...settingsFileOption,
    ...deepOption,
    ...jsonOption,
    ...connectionOptions,
    brokers: {
      ...connectionOptions.brokers,
      describe: "Address at which the running broker is asked about its cluster. Default: its own",
    },
    timeout: { ...connectionOptions.timeout, default: "5s", describe: "Wait this long for the running broker" },
    ...brokerSettingOptions,
  },
  examples: [
    [
      "$0 doctor --config /etc/quire/quire.yaml",
      "with the settings of quire server; changes nothing; exit code 1 if there is a problem",
    ],
    ["$0 doctor --config /etc/quire/quire.yaml --deep", "also verify every record of a stopped broker"],
    ["$0 doctor recover --help", "after brokers are lost for good, and with them a quorum"],
  ],
  async run(args) {
    const { config } = await resolveBrokerSettings(args, process.env);
    const { config: first } = await resolveBrokerSettings({ ...args, only: undefined }, process.env);
    const { examine } = await import("../../tools/doctor/examine.ts");
    const examination = await examine({
      config,
      machine: machineBrokers(first),
      ...(config.nodeId === first.nodeId && { size: measureMachine() }),
      isDeep: args.deep,
      doctorCommand: doctorCommandWith(args),
      askCluster: () => askCluster(config, args, first),
      askOthers: (addresses) => askCluster(config, args, first, addresses),
    });
    if (examination.findings.some(({ severity }) => severity === "problem")) process.exitCode = ExitCode.failed;
    if (args.json) return printJson(examination);
    print(findingsText(examination));
    const others = args.only === undefined ? machineBrokers(config).slice(1) : [];
    if (others.length > 0)
      print(
        `\nThis was broker ${config.nodeId}. ` +
          `Check the others of this machine with --only: ${others.map(({ nodeId }) => nodeId).join(", ")}.`,
      );
  },
});
