import { settingNames, show } from "../../node/settings.ts";
import { settingValue } from "../../server/config/resolve.ts";
import { variableOf } from "../../server/config/settings.ts";
import { command } from "../command-line/command.ts";
import { missingNodeOptions } from "../machine/fit-heap.ts";
import { brokerSettingOptions, resolveBrokerSettings, settingsFileOption } from "../options/broker-settings.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson, table } from "../output/print.ts";

export const configCommand = command({
  usage: "config",
  summary: "Show every setting of a broker and its source, and check them",
  options: {
    ...settingsFileOption,
    ...jsonOption,
    "node-options": {
      type: "boolean",
      describe: "Print only what NODE_OPTIONS needs for the broker's heap; nothing if the broker sizes it itself",
    },
    ...brokerSettingOptions,
  },
  examples: [
    ["$0 config", "the settings that quire server would use here"],
    ["$0 config --config quire.yaml", "check a file"],
    ["QUIRE_RACK=a $0 config --rack b", "an option overrides the environment, which overrides the file"],
  ],
  async run(args) {
    const { config, origins } = await resolveBrokerSettings(args, process.env);
    if (args["node-options"]) {
      const options = missingNodeOptions(config);
      return args.json ? printJson(options) : print(options.join(" "));
    }
    if (args.json) {
      printJson(
        Object.fromEntries(
          settingNames.map((name) => [
            name,
            { value: settingValue(config, name), from: origins[name], variable: variableOf(name) },
          ]),
        ),
      );
    } else {
      print(
        table(
          ["SETTING", "VALUE", "FROM"],
          settingNames.map((name) => [name, show(config, name) || "-", origins[name] ?? ""]),
        ),
      );
    }
  },
});
