import { assert } from "../../base/assert.js";
import { AMQP_MANAGEMENT } from "../../server/config/listeners.js";
import { flagOf, isSettingName, variableOf } from "../../server/config/settings.js";
import type { LocalClusterOptions } from "../../tools/local-cluster/local-cluster.js";
import { checkPortBase } from "../../tools/local-cluster/port-base.js";
import type { ChosenListener } from "../options/listener-options.js";
import { openFlags } from "./open-settings.js";

/** Returns the options with which the brokers of `quire dev` serve the chosen listeners, and no others. */
export const devListeners = (
  chosen: readonly ChosenListener[],
  environment: NodeJS.ProcessEnv,
  managementPortBase?: number,
): Pick<LocalClusterOptions, "listenerPortBases" | "flags"> => ({
  listenerPortBases: { ...Object.fromEntries(chosen.map(({ name, portBase }) => [name, portBase])), ...managementPorts(chosen, managementPortBase) },
  flags: [...openFlags(environment, chosen), ...chosen.flatMap((listener) => devFlags(listener, environment))],
});

/** The management API comes with AMQP. If AMQP does not use its usual ports, the API takes free ones, so that a second cluster needs no further option. */
function managementPorts(chosen: readonly ChosenListener[], given: number | undefined): Record<string, number | "free"> {
  const { name, usualPort } = AMQP_MANAGEMENT;
  const amqp = chosen.find((listener) => listener.name === "amqp");
  if (amqp === undefined) return {};
  if (given !== undefined) return { [name]: checkPortBase(given, `--${name}-port-base`) };
  return { [name]: amqp.portBase === amqp.usualPort ? usualPort : "free" };
}

/** A variable of the user wins over the table. */
const devFlags = ({ name, dev }: ChosenListener, environment: NodeJS.ProcessEnv): string[] =>
  Object.entries(dev?.settings ?? {}).flatMap(([key, value]) => {
    const setting = `${name}.${key}`;
    assert(isSettingName(setting), () => `${setting} in the table of listeners is a setting`);
    return variableOf(setting) in environment ? [] : [`--${flagOf(setting)}=${value}`];
  });
