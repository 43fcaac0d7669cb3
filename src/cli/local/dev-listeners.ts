import { assert } from "../../base/assert.js";
import { flagOf, isSettingName, variableOf } from "../../config/settings.js";
import type { LocalClusterOptions } from "../../local-cluster/local-cluster.js";
import type { ChosenListener } from "../options/listener-options.js";
import { openFlags } from "./open-settings.js";

/** Returns the options with which the brokers of `quire dev` serve the chosen listeners, and no others. */
export const devListeners = (chosen: readonly ChosenListener[], environment: NodeJS.ProcessEnv): Pick<LocalClusterOptions, "listenerPortBases" | "flags"> => ({
  listenerPortBases: Object.fromEntries(chosen.map(({ name, portBase }) => [name, portBase])),
  flags: [...openFlags(environment, chosen), ...chosen.flatMap((listener) => devFlags(listener, environment))],
});

/** A variable of the user wins over the table. */
const devFlags = ({ name, dev }: ChosenListener, environment: NodeJS.ProcessEnv): string[] =>
  Object.entries(dev?.settings ?? {}).flatMap(([key, value]) => {
    const setting = `${name}.${key}`;
    assert(isSettingName(setting), () => `${setting} in the table of listeners is a setting`);
    return variableOf(setting) in environment ? [] : [`--${flagOf(setting)}=${value}`];
  });
