import { AMQP_MANAGEMENT, listenersOn } from "./listeners.js";
import type { Config } from "./settings.js";

export type NamedAddress = readonly [setting: string, address: string];

/** Returns every address on which a broker listens, with the name of its setting. Those of the table of listeners come last. */
export const listeningAddresses = (config: Config): NamedAddress[] => [
  ["listen", config.listen],
  ["peerListen", config.peerListen],
  ...(config.http.listen === "off" ? [] : [["http.listen", config.http.listen] as const]),
  ...(config.amqp.managementListen === "off" ? [] : [[AMQP_MANAGEMENT.setting, config.amqp.managementListen] as const]),
  ...listenersOn(config).map(({ name, listen }): NamedAddress => [`${name}.listen`, listen]),
];
