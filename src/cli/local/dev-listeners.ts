import type { Options } from "yargs";
import { assert } from "../../base/assert.js";
import { listeners, settings } from "../../node/settings.js";
import { flagOf, variableOf } from "../../server/config/settings.js";
import type { LocalClusterOptions } from "../../tools/local-cluster/local-cluster.js";
import { checkPortBase } from "../../tools/local-cluster/port-base.js";
import { type ChosenListener, chosenListeners } from "../options/listener-options.js";
import { openFlags } from "./open-settings.js";

/** The options `--NAME-port-base` for the management ports of listeners. */
export const managementOptions: Readonly<Record<string, Options>> = Object.fromEntries(
  listeners.flatMap(({ name, management: port }) => {
    if (port === undefined) return [];
    const describe =
      `First of three ports for ${port.fullTitle}; implies --${name}. ` +
      `Default: ${port.usualPort}, or free ports with --${name}-port-base`;
    return [[`${port.name}-port-base`, { type: "number", requiresArg: true, describe }]];
  }),
);

type Args = Readonly<Record<string, unknown>>;

/** Returns the listeners that `quire dev` serves. @throws QuireError INVALID_FIELD */
export function servedListeners(args: Args): ChosenListener[] {
  const implied = listeners.filter(
    ({ management }) => management !== undefined && args[`${management.name}-port-base`] !== undefined,
  );
  return chosenListeners({ ...args, ...Object.fromEntries(implied.map(({ name }) => [name, true])) });
}

/** Returns the options with which the brokers of `quire dev` serve the chosen listeners, and no others. */
export const devListeners = (
  chosen: readonly ChosenListener[],
  environment: NodeJS.ProcessEnv,
  args: Args = {},
): Pick<LocalClusterOptions, "listenerPortBases" | "flags"> => ({
  listenerPortBases: Object.fromEntries([
    ...chosen.map(({ name, portBase }) => [name, portBase]),
    ...chosen.flatMap((row) => managementPorts(row, args)),
  ]),
  flags: [...openFlags(environment, chosen), ...chosen.flatMap((listener) => devFlags(listener, environment))],
});

/**
 * A management port comes with its listener. If the listener does not use its usual ports, it takes free ones, so that
 * a second cluster needs no further option.
 */
function managementPorts({ management, portBase, usualPort }: ChosenListener, args: Args): [string, number | "free"][] {
  if (management === undefined) return [];
  const option = `${management.name}-port-base`;
  if (args[option] !== undefined) return [[management.name, checkPortBase(Number(args[option]), `--${option}`)]];
  return [[management.name, portBase === usualPort ? management.usualPort : "free"]];
}

/** A variable of the user wins over the table. */
const devFlags = ({ name, dev }: ChosenListener, environment: NodeJS.ProcessEnv): string[] =>
  Object.entries(dev?.settings ?? {}).flatMap(([key, value]) => {
    const setting = `${name}.${key}`;
    assert(Object.hasOwn(settings, setting), () => `${setting} in the table of listeners is a setting`);
    return variableOf(setting) in environment ? [] : [`--${flagOf(setting)}=${value}`];
  });
