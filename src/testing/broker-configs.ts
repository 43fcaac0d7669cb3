import { refuse } from "../client/options/option-checks.ts";
import { allListeners, listeners, resolve } from "../node/settings.ts";
import { isListenerAddress } from "../server/config/listeners.ts";
import { type Config, flagOf, type SettingName } from "../server/config/settings.ts";

const CLIENT_PORT = 9701;
const PEER_PORT = 9801;

/** Defaults that differ from those of a real broker. */
const DEFAULTS: Partial<Record<SettingName, string>> = {
  newCluster: "true",
  // Retention must act before `clock.advance` resolves.
  "retention.checkMs": "500ms",
  // A test that advances by weeks between two consumers expects their group to remain.
  "groups.expireMs": "3650d",
  "disk.reserveBytes": "1MiB",
  "compaction.memoryBytes": "1MiB",
  // The network has no TLS, and nothing leaves the process.
  "auth.allowPlaintext": "true",
};

/** Settings that name a broker, or need real files or ports. */
const FIXED = /^(nodeId|dataFolder|listen|advertise|peerListen|peerAdvertise|peers|join|(tls|http|audit)\..*)$/;

/** The top-level domain `invalid` never resolves, so these names cannot reach a real host (RFC 2606). */
export const hostOf = (nodeId: number): string => `broker-${nodeId}.invalid`;

/** Returns the flags that turn listeners on at their usual ports. */
export const listenerFlags = (host: string, protocols: readonly string[]): Record<string, string> =>
  Object.fromEntries(
    allListeners
      .filter(({ name }) => protocols.includes(name))
      .map(({ option, usualPort }) => [`${option}-listen`, `${host}:${usualPort}`]),
  );

/** Returns the configuration of each broker. @throws QuireError INVALID_SETTING */
export function brokerConfigs(brokers: number, settings: object, protocols: readonly string[] = []): Config[] {
  const file = { name: "settings", origin: "option settings", content: settings };
  const ids = Array.from({ length: brokers }, (_, at) => at + 1);
  const given = namesIn(settings);
  const fixed = given.find((name) => FIXED.test(name) || isListenerAddress(listeners, name));
  if (fixed !== undefined)
    refuse(
      "settings",
      `settings has ${fixed}, which a test cluster cannot use: it names its brokers itself, and has no files and ports`,
    );
  const defaults = Object.entries(DEFAULTS).flatMap(([name, value]) =>
    given.includes(name) ? [] : [[flagOf(name), value]],
  );
  const peers = ids.map((id) => `${id}@${hostOf(id)}:${PEER_PORT}`).join(",");
  return ids.map((id) => {
    const own = {
      "node-id": id,
      "data-folder": "/data",
      listen: `${hostOf(id)}:${CLIENT_PORT}`,
      "peer-listen": `${hostOf(id)}:${PEER_PORT}`,
      peers,
    };
    return resolve({
      file,
      flags: { ...Object.fromEntries(defaults), ...own, ...listenerFlags(hostOf(id), protocols) },
    }).config;
  });
}

/** Returns the full names of settings, which may be nested or written with dots. */
const namesIn = (settings: object): string[] =>
  Object.entries(settings).flatMap(([name, value]) =>
    typeof value === "object" && value !== null && !Array.isArray(value)
      ? Object.keys(value).map((inner) => `${name}.${inner}`)
      : [name],
  );
