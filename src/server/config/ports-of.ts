import { portOf } from "../../base/address.ts";
import type { PortDirectory, PortEntry } from "../../base/port-directory.ts";
import { listenersOf, managementPortsOf } from "./listeners.ts";
import type { Config } from "./settings.ts";

/** An advertised port takes precedence, because clients outside a container reach only that one. */
const entry = (users: string, setting: string, listen: string, advertise = ""): PortEntry => ({
  users,
  setting,
  port: listen === "off" ? undefined : portOf(advertise || listen),
});

/** The ports that a console knows without the settings of a broker. */
export const consolePorts = ({ client, http }: { readonly client: string; readonly http: string }): PortDirectory => ({
  grpc: entry("Quire clients", "listen", client),
  http: entry("the console and metrics", "http.listen", http),
});

export const portsOf = (config: Config): PortDirectory => ({
  ...consolePorts({ client: config.advertise || config.listen, http: config.http.listen }),
  peer: entry("other brokers", "peerListen", config.peerListen, config.peerAdvertise),
  ...Object.fromEntries(
    managementPortsOf(config).map(({ name, fullTitle, setting, listen }) => [name, entry(fullTitle, setting, listen)]),
  ),
  ...Object.fromEntries(
    listenersOf(config).map(({ name, title, settingNames, listen, advertise }) => [
      name,
      entry(`${title} clients`, settingNames.listen, listen, advertise),
    ]),
  ),
});

/** Returns the load balancers that send PROXY headers to the port with this name; undefined if it has none. */
export function balancersOf({ proxy: { addresses, ports } }: Config, name: string): readonly string[] | undefined {
  const isProxied = ports.length === 0 ? name !== "peer" : ports.includes(name);
  return isProxied && addresses.length > 0 ? addresses : undefined;
}
