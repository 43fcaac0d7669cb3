/** The listeners of a configuration: the ports of protocols beside gRPC. */
import { portOf } from "../../base/address.ts";
import { type ListenerSecurity, securityNames } from "../../base/settings/listener-security.ts";
import {
  type HasProtocols,
  type ListenerRow,
  type ManagementPort,
  type NamedListener,
  namedListeners,
  type ProtocolSettings,
  sectionOf,
} from "../../base/settings/protocol-settings.ts";

export const clientsOf = ({ title, repeats }: ListenerRow): string =>
  repeats ? `${title} clients` : `${title}'s clients`;

/** Returns the keys of a protocol's settings that are addresses of the broker. */
export const addressKeysOf = (row: ListenerRow): string[] => [
  ...namedListeners(row).flatMap(({ keys }) => [keys.listen, keys.advertise]),
  ...(row.management === undefined ? [] : [row.management.key]),
];

/** Whether a setting is an address of one of these protocols, such as `NAME.listen`. */
export const isListenerAddress = (listeners: readonly ListenerRow[], setting: string): boolean =>
  listeners.some((row) => addressKeysOf(row).some((key) => setting === `${row.name}.${key}`));

/** Returns the value of the protocol's setting with this key, which must be an address. */
export const addressOf = (config: HasProtocols, protocol: ProtocolSettings, key: string): string =>
  String(sectionOf(config, protocol)[key]);

/** A row with the values of its two settings. */
export type ConfiguredListener = NamedListener & {
  readonly listen: string;
  readonly advertise: string;
  /** Only for a row with `repeats`. */
  readonly security?: ListenerSecurity;
};

export const listenersOf = (config: HasProtocols): ConfiguredListener[] =>
  config.protocols.flatMap((protocol) =>
    namedListeners(protocol).map((row) => ({
      ...row,
      listen: addressOf(config, protocol, row.keys.listen),
      advertise: addressOf(config, protocol, row.keys.advertise),
      ...(row.repeats !== undefined && { security: securityOf(config, protocol, row.name) }),
    })),
  );

function securityOf(config: HasProtocols, protocol: ProtocolSettings, name: string): ListenerSecurity {
  const section = sectionOf(config, protocol);
  const entries = Object.entries(securityNames(name)).map(([field, key]) => [field, section[key]]);
  // The table of settings has checked the values.
  return Object.fromEntries(entries) as ListenerSecurity;
}

export const listenersOn = (config: HasProtocols): ConfiguredListener[] =>
  listenersOf(config).filter(({ listen }) => listen !== "off");

type HasSharing = HasProtocols & { readonly processes: number; readonly sharePorts: boolean };

/** Returns the listeners at which the supervisor accepts connections for all brokers of the machine. */
export const sharedListenersOf = (config: HasSharing): ConfiguredListener[] =>
  config.sharePorts && config.processes > 1
    ? listenersOn(config).filter(({ clientsFindLeaders, listen }) => !clientsFindLeaders && portOf(listen) !== 0)
    : [];

/** Returns the names of the settings with the addresses of the shared listeners. */
export const sharedSettingsOf = (config: HasSharing): string[] =>
  sharedListenersOf(config).flatMap(({ settingNames }) => [settingNames.listen, settingNames.advertise]);

/** A management port with the name and the value of its setting. */
type ConfiguredManagementPort = ManagementPort & { readonly setting: string; readonly listen: string };

export const managementPortsOf = (config: HasProtocols): ConfiguredManagementPort[] =>
  config.protocols.flatMap((row) => {
    const port = row.management;
    return port === undefined
      ? []
      : [{ ...port, setting: `${row.name}.${port.key}`, listen: addressOf(config, row, port.key) }];
  });

export const managementPortsOn = (config: HasProtocols): ConfiguredManagementPort[] =>
  managementPortsOf(config).filter(({ listen }) => listen !== "off");
