import { listenersOn, managementPortsOn } from "./listeners.ts";
import type { Config } from "./settings.ts";

export type NamedAddress = readonly [setting: string, address: string];

/** Returns every address on which a broker listens, with the name of its setting. Those of protocols come last. */
export const listeningAddresses = (config: Config): NamedAddress[] => [
  ["listen", config.listen],
  ["peerListen", config.peerListen],
  ...(config.http.listen === "off" ? [] : [["http.listen", config.http.listen] as const]),
  ...managementPortsOn(config).map(({ setting, listen }): NamedAddress => [setting, listen]),
  ...listenersOn(config).map(({ settingNames, listen }): NamedAddress => [settingNames.listen, listen]),
];
