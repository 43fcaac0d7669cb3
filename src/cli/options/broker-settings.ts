/** The settings of a broker as options of the commands `server` and `config`. */

import type { Options } from "yargs";
import { QuireError } from "../../base/errors.ts";
import { autoProcesses } from "../../node/auto-processes.ts";
import { resolve, settingNames, settings, show } from "../../node/settings.ts";
import { machineBrokers } from "../../server/config/machine-brokers.ts";
import { REMOVED_SETTINGS } from "../../server/config/removed-settings.ts";
import { flagOf, type Resolved } from "../../server/config/settings.ts";

const settingOptions: Readonly<Record<string, Options>> = Object.fromEntries(
  Object.entries(settings).map(([name, setting]) => {
    const { doc, accepts } = setting;
    const byDefault = setting.show(setting.default);
    return [
      flagOf(name),
      {
        type: "string",
        requiresArg: true,
        group: "Settings:",
        describe: `${doc} ${accepts}${byDefault === "" ? "" : `; default ${byDefault}`}`,
      },
    ];
  }),
);

/** Removed settings pass the parser, so that `resolve` can explain them. */
export const brokerSettingOptions: Readonly<Record<string, Options>> = {
  ...settingOptions,
  ...Object.fromEntries(REMOVED_SETTINGS.map((name) => [flagOf(name), { type: "string", hidden: true }])),
};

export const settingsFileOption = {
  config: {
    type: "string",
    alias: "c",
    requiresArg: true,
    describe: "File with settings, YAML or JSON; default: QUIRE_CONFIG",
  },
  only: {
    type: "string",
    requiresArg: true,
    describe: "Node id of one broker of this machine, if the setting processes is above 1",
  },
} as const;

/**
 * Returns the settings from flags, the environment and the settings file. With `--only`, they are those of that broker.
 *
 * @throws QuireError INVALID_SETTING
 */
export async function resolveBrokerSettings(
  args: Readonly<Record<string, unknown>>,
  environment: NodeJS.ProcessEnv,
): Promise<Resolved> {
  const resolved = await resolveGiven(args, environment);
  if (args["only"] === undefined) return resolved;
  const brokers = machineBrokers(resolved.config);
  const config = brokers.find(({ nodeId }) => String(nodeId) === args["only"]);
  if (config === undefined) {
    const nodeIds = brokers.map(({ nodeId }) => nodeId).join(", ");
    throw new QuireError(
      "INVALID_SETTING",
      `--only is ${args["only"]}, which is not a broker of these settings; ` +
        `choose one of ${nodeIds}, or raise processes`,
    );
  }
  // A broker runs without HTTP if its default address is taken, and recognizes that address by its origin.
  const isDerived = (name: string): boolean =>
    show(config, name) !== show(resolved.config, name) &&
    !(name === "http.listen" && resolved.origins[name] === "default");
  return {
    ...resolved,
    config,
    origins: {
      ...resolved.origins,
      ...Object.fromEntries(settingNames.filter(isDerived).map((name) => [name, "derived by processes"])),
    },
  };
}

export const settingsFileName = (
  args: Readonly<Record<string, unknown>>,
  environment: NodeJS.ProcessEnv,
): string | undefined => (typeof args["config"] === "string" ? args["config"] : environment["QUIRE_CONFIG"]);

async function resolveGiven(
  args: Readonly<Record<string, unknown>>,
  environment: NodeJS.ProcessEnv,
): Promise<Resolved> {
  const name = settingsFileName(args, environment);
  const flags = Object.fromEntries(Object.keys(brokerSettingOptions).map((flag) => [flag, args[flag]]));
  if (name === undefined) return resolve({ environment, flags, autoProcesses });
  if (name === "")
    throw new QuireError(
      "INVALID_SETTING",
      `${args["config"] === "" ? "--config" : "QUIRE_CONFIG"} is empty; name a file, or remove it`,
    );
  // Loaded only for a file, because the YAML parser takes time to load.
  const { readSettingsFile } = await import("../../server/config/read-file.ts");
  return resolve({ environment, flags, autoProcesses, file: readSettingsFile(name) });
}
