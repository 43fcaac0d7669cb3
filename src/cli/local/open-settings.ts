/**
 * Keeps the brokers of `quire dev` open and on loopback, although the environment or QUIRE_CONFIG holds settings for
 * production.
 */
import type { Setting } from "../../base/settings/kinds.ts";
import type { NamedListener } from "../../base/settings/protocol-settings.ts";
import { listeners, settings } from "../../node/settings.ts";
import { isListenerAddress } from "../../server/config/listeners.ts";
import { flagOf, variableOf } from "../../server/config/settings.ts";

/** `LocalCluster` itself sets the addresses on which the brokers listen. */
const OVERRIDDEN = /^((tls|auth|jwt|audit|security)\.|(advertise|peerAdvertise|join)$)/;

/**
 * Returns flags that undo the settings of security and of advertised addresses that `environment` may contain, and turn
 * off all listeners but `served`.
 */
export function openFlags(environment: NodeJS.ProcessEnv, served: readonly NamedListener[] = []): string[] {
  const mayBeSet = (name: string): boolean =>
    environment["QUIRE_CONFIG"] !== undefined || environment[variableOf(name)] !== undefined;
  const kept = served.flatMap(({ name, settingNames, management }) => [
    settingNames.listen,
    ...(management === undefined ? [] : [`${name}.${management.key}`]),
  ]);
  return Object.entries(settings)
    .filter(
      ([name]) =>
        (OVERRIDDEN.test(name) || isListenerAddress(listeners, name)) && !kept.includes(name) && mayBeSet(name),
    )
    .map(([name, setting]) => `--${flagOf(name)}=${openValue(name, setting)}`);
}

/** The default of `tls.mode` is refused if it is given without a certificate. */
const openValue = (name: string, setting: Setting<unknown>): string =>
  name === "tls.mode" ? "allow" : setting.show(setting.default);
