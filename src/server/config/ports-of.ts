import { portOf } from "../../base/address.js";
import type { PortDirectory, PortEntry } from "../../base/port-directory.js";
import { AMQP_MANAGEMENT, listeners } from "./listeners.js";
import type { Config } from "./settings.js";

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
  [AMQP_MANAGEMENT.name]: entry("RabbitMQ's management API", AMQP_MANAGEMENT.setting, config.amqp.managementListen),
  ...Object.fromEntries(listeners.map(({ name, title }) => [name, entry(`${title} clients`, `${name}.listen`, config[name].listen, config[name].advertise)])),
});
