/**
 * How a protocol declares its listener and its settings. server/config/README.md says what follows from a declaration.
 */
import { assert } from "../assert.ts";
import type { Setting } from "./kinds.ts";

/** A protocol that a broker can serve beside gRPC, on a port of its own. */
export interface ListenerRow {
  /**
   * The section of the protocol's settings, its flag, its key in the addresses of a broker, and its port in Kubernetes.
   * Lower-case letters and digits.
   */
  readonly name: string;
  /** The name of the protocol in texts for people. */
  readonly title: string;
  /** The port that the clients of the protocol expect. */
  readonly usualPort: number;
  /**
   * Whether clients connect to the leader of each partition. Each broker then needs the listener, at an address of its
   * own. Otherwise the brokers of a machine can share one port.
   */
  readonly clientsFindLeaders: boolean;
  /** Returns what a client needs to connect to these addresses, in the words of the protocol. */
  readonly connectWith: (addresses: readonly string[]) => string;
  /** Settings of the protocol's section that `quire dev` changes, and their effect for the example in its help. */
  readonly dev?: { readonly settings: Readonly<Record<string, string>>; readonly effect: string };
  readonly management?: ManagementPort;
  /**
   * Listeners for the protocol's other wire formats or networks. Each has the settings `NAMEListen` and `NAMEAdvertise`
   * in the protocol's section, and is on or off by itself. Their names differ from those of all other listeners.
   */
  readonly further?: readonly FurtherListener[];
  /**
   * Marks a further listener that serves the wire format of the first one to another network. It has the settings of
   * listener-security.ts, and only those who ask for it get it.
   */
  readonly repeats?: string;
}

export type FurtherListener = Omit<ListenerRow, "dev" | "management" | "further">;

/** The first or a further listener of a protocol, with the names that follow from that. */
export interface NamedListener extends ListenerRow {
  readonly protocol: string;
  /** Its option of `quire dev` and `quire init`, with which the flags of its settings begin too. */
  readonly option: string;
  /** The keys of its addresses among the protocol's settings. */
  readonly keys: AddressNames;
  /** The full names of those settings. */
  readonly settingNames: AddressNames;
}

interface AddressNames {
  readonly listen: string;
  readonly advertise: string;
}

/** Returns the first listener of a protocol, and then its further ones. */
export function namedListeners(first: ListenerRow): NamedListener[] {
  const protocol = first.name;
  const named = (row: ListenerRow, option: string, keys: AddressNames): NamedListener => ({
    ...row,
    protocol,
    option,
    keys,
    settingNames: { listen: `${protocol}.${keys.listen}`, advertise: `${protocol}.${keys.advertise}` },
  });
  return [
    named(first, protocol, { listen: "listen", advertise: "advertise" }),
    ...(first.further ?? []).map((row) =>
      named(row, `${protocol}-${row.name}`, { listen: `${row.name}Listen`, advertise: `${row.name}Advertise` }),
    ),
  ];
}

/** A second port of a protocol, for an HTTP API. Its address is not advertised. */
export interface ManagementPort {
  readonly name: string;
  /** The name of the port in the broker's log. */
  readonly title: string;
  /** The name of the API in texts that do not name the protocol. */
  readonly fullTitle: string;
  /** The key of its address among the protocol's settings. */
  readonly key: string;
  /** The path under which the API is served. */
  readonly path: string;
  readonly usualPort: number;
}

export type SettingsByName = Readonly<Record<string, Setting<unknown>>>;

export interface ProtocolSettings extends ListenerRow {
  /** The settings beside `listen` and `advertise`, by their keys within the protocol's section. */
  readonly settings: SettingsByName;
  /** Returns a line for each contradiction that the parser of a single setting cannot find. */
  readonly contradictions?: (config: CheckedConfig) => string[];
}

/** Each protocol has a section in the configuration, under its name. `sectionOf` reads it. */
export interface HasProtocols {
  readonly protocols: readonly ProtocolSettings[];
}

/** The part of the configuration against which protocols check their settings. */
export interface CheckedConfig extends HasProtocols {
  readonly processes: number;
  readonly sharePorts: boolean;
  readonly auth: { readonly administrators: readonly string[] };
  readonly security: { readonly required: boolean };
}

export type ValueOf<S> = S extends Setting<infer T> ? T : never;

export type SectionOf<Settings> = { readonly listen: string; readonly advertise: string } & {
  readonly [Key in keyof Settings]: ValueOf<Settings[Key]>;
};

/** Returns the checked values of a protocol's settings. */
export function sectionOf<Settings>(
  config: HasProtocols,
  { name }: { readonly name: string; readonly settings: Settings },
): SectionOf<Settings> {
  const section: SectionOf<Settings> | undefined = Reflect.get(config, name);
  assert(section !== undefined, () => `the configuration has the section ${name}`);
  return section;
}
