/** The settings of a broker with all installed protocols. */
import { assert } from "../base/assert.ts";
import { type ListenerRow, type NamedListener, namedListeners } from "../base/settings/protocol-settings.ts";
import { protocolSettings } from "../installed/settings.ts";
import { checkVariables, resolveSettings, type Sources, settingValue } from "../server/config/resolve.ts";
import { type Config, type Resolved, settingTable } from "../server/config/settings.ts";

const table = settingTable(protocolSettings);

/** The first listener of each protocol. */
export const listeners: readonly ListenerRow[] = protocolSettings;
export const allListeners: readonly NamedListener[] = listeners.flatMap(namedListeners);
export const settings = table.settings;
export const settingNames: readonly string[] = Object.keys(settings);

/**
 * Returns the value and the source of each setting.
 *
 * @throws QuireError INVALID_SETTING with one line for each problem
 */
export const resolve = (sources: Sources): Resolved => resolveSettings(table, sources);

/** @throws QuireError INVALID_SETTING if a variable that begins with `QUIRE_` is unknown */
export const checkEnvironment = (environment: Readonly<Record<string, string | undefined>>): void =>
  checkVariables(table, environment);

/** Returns the value of a setting as text for users. */
export function show(config: Config, name: string): string {
  const setting = settings[name];
  assert(setting !== undefined, () => `${name} is a setting`);
  return setting.show(settingValue(config, name));
}
