/** Keeps the brokers of `quire dev` open and on loopback, although the environment or QUIRE_CONFIG holds settings for production. */
import { AMQP_MANAGEMENT, isListenerAddress, type ListenerRow } from "../../server/config/listeners.js";
import { flagOf, type SettingName, settingNames, settings, variableOf } from "../../server/config/settings.js";

/** `LocalCluster` itself sets the addresses on which the brokers listen. */
const OVERRIDDEN = /^((tls|auth|jwt|audit|security)\.|(advertise|peerAdvertise|join)$)/;

/** Returns flags that undo the settings of security and of advertised addresses that `environment` may contain, and turn off all listeners but `served`. */
export function openFlags(environment: NodeJS.ProcessEnv, served: readonly ListenerRow[] = []): string[] {
  const mayBeSet = (name: SettingName): boolean => environment["QUIRE_CONFIG"] !== undefined || environment[variableOf(name)] !== undefined;
  const kept = served.flatMap(({ name }) => [`${name}.listen`, ...(name === "amqp" ? [AMQP_MANAGEMENT.setting] : [])]);
  const names = settingNames.filter((name) => (OVERRIDDEN.test(name) || isListenerAddress(name)) && !kept.includes(name));
  return names.filter(mayBeSet).map((name) => `--${flagOf(name)}=${openValue(name)}`);
}

function openValue(name: SettingName): string {
  // The default of `tls.mode` is refused if it is given without a certificate.
  if (name === "tls.mode") return "allow";
  const showAny = settings[name].show as (value: unknown) => string;
  return showAny(settings[name].default);
}
