/**
 * Combines the settings from the file, the environment and flags into one checked configuration, with the source of
 * each value.
 */

import { QuireError } from "../../base/errors.ts";
import type { Setting } from "../../base/settings/kinds.ts";
import type { SettingsByName } from "../../base/settings/protocol-settings.ts";
import { shortened, shown } from "../../base/shown.ts";
import { suggest } from "../../base/text/suggest.ts";
import { contradictions } from "./contradictions.ts";
import { AUTO } from "./machine-settings.ts";
import { REMOVED_SETTINGS } from "./removed-settings.ts";
import { type Config, flagOf, type Resolved, type SettingTable, variableOf } from "./settings.ts";

/** The variables that tell a command its cluster. `quire mirror` has them once for each of its two clusters. */
const CONNECTION_VARIABLES = [
  "BROKERS",
  "DIRECT",
  "PROFILE",
  "TLS",
  "CA_FILE",
  "CERT_FILE",
  "KEY_FILE",
  "SERVER_NAME",
  "ALLOW_PLAINTEXT",
  "USER",
  "PASSWORD",
  "TOKEN",
  "JWT",
  "CLIENT_ID",
];

/** Environment variables that begin with `QUIRE_` and are not settings. */
const OTHER_VARIABLES = [
  "QUIRE_CONFIG",
  ...["QUIRE_", "QUIRE_SOURCE_", "QUIRE_TARGET_"].flatMap((prefix) =>
    CONNECTION_VARIABLES.map((name) => prefix + name),
  ),
];

const PROBLEMS_LISTED_MAX = 20;

export interface ProcessRange {
  readonly min: number;
  readonly max: number;
}

export interface Sources {
  /**
   * The settings file. `content` is its parsed YAML or JSON, in which settings are nested (`log: { level: … }`) or
   * written with dots (`log.level`). `origin` names the source in errors if the content is not from a real file.
   */
  readonly file?: { readonly name: string; readonly content: unknown; readonly origin?: string };
  readonly environment?: Readonly<Record<string, string | undefined>>;
  /** The keys are flags without their leading dashes: `node-id`. */
  readonly flags?: Readonly<Record<string, unknown>>;
  /** Returns the numbers from which `processes: auto` chooses. Default: 1, for the settings of another machine. */
  readonly autoProcesses?: (config: Config) => ProcessRange;
}

interface Given {
  readonly name: string;
  readonly setting: Setting<unknown>;
  readonly raw: unknown;
  readonly origin: string;
}

/**
 * Returns the value and the source of each setting. Flags override the environment, the environment overrides the file,
 * and the file overrides defaults.
 *
 * @throws QuireError INVALID_SETTING with one line for each problem
 */
export function resolveSettings({ settings, protocols }: SettingTable, sources: Sources): Resolved {
  const problems: string[] = [];
  const given = [
    ...fromFile(settings, sources, problems),
    ...fromEnvironment(settings, sources, problems),
    ...fromFlags(settings, sources, problems),
  ];
  const values: Record<string, unknown> = {};
  const origins: Record<string, string> = {};
  for (const [name, setting] of Object.entries(settings)) {
    values[name] = setting.default;
    origins[name] = "default";
  }
  for (const { name, setting, raw, origin } of given) {
    const parsed = setting.parse(raw);
    if ("problem" in parsed) problems.push(`${name} is ${shown(raw)} (${origin}), which ${parsed.problem}`);
    else values[name] = parsed.value;
    origins[name] = origin;
  }
  const hasAutoProcesses = values["processes"] === AUTO;
  const config = nest({ ...values, protocols, hasAutoProcesses });
  const asGiven = { config, origins: origins as Resolved["origins"] };
  const resolved = hasAutoProcesses && problems.length === 0 ? withAutoProcesses(asGiven, sources) : asGiven;
  if (problems.length === 0) problems.push(...contradictions(resolved));
  if (problems.length > 0)
    throw new QuireError("INVALID_SETTING", listed(problems), { details: { problems: problems.length } });
  return resolved;
}

/** Chooses the highest number of processes that the other settings allow. Nearby ports may limit it. */
function withAutoProcesses({ config, origins }: Resolved, { autoProcesses }: Sources): Resolved {
  const { min, max } = autoProcesses?.(config) ?? { min: 1, max: 1 };
  const implied = (["sharePorts", "shareQuotas"] as const).filter((name) => origins[name] === "default");
  const withCount = (processes: number): Resolved => ({
    config: { ...config, ...Object.fromEntries(implied.map((name) => [name, true])), processes },
    origins: {
      ...origins,
      ...Object.fromEntries(implied.map((name) => [name, "processes auto"])),
      processes: `auto, ${origins.processes}`,
    },
  });
  let count = max;
  while (count > min && contradictions(withCount(count)).length > 0) count -= 1;
  return withCount(count);
}

/** @throws QuireError INVALID_SETTING if a variable that begins with `QUIRE_` is unknown */
export function checkVariables(
  { settings }: SettingTable,
  environment: Readonly<Record<string, string | undefined>>,
): void {
  const problems: string[] = [];
  fromEnvironment(settings, { environment }, problems);
  if (problems.length > 0) throw new QuireError("INVALID_SETTING", listed(problems));
}

/** Lists a limited number of problems. A file that is not meant for Quire has a problem in each line. */
function listed(problems: readonly string[]): string {
  const more = problems.length - PROBLEMS_LISTED_MAX;
  return [
    ...problems.slice(0, PROBLEMS_LISTED_MAX),
    ...(more > 0 ? [`and ${more.toLocaleString("en")} more`] : []),
  ].join("\n");
}

export function settingValue(config: Config, name: string): unknown {
  return name.split(".").reduce<unknown>((at, part) => (at as Record<string, unknown>)[part], config);
}

const unknown = (what: string, wrong: string, known: readonly string[]): string => {
  if (REMOVED_SETTINGS.some((name) => [name, variableOf(name), `--${flagOf(name)}`].includes(wrong)))
    return `${what} ${wrong} was removed in 0.6.0; read in the upgrade notes what applies instead, and delete it`;
  const meant = suggest(wrong, known);
  return (
    `${what} ${shortened(wrong)} is not a ` +
    `setting${meant === undefined ? "; `quire config` lists them all" : `; did you mean ${meant}?`}`
  );
};

function fromFile(settings: SettingsByName, { file }: Sources, problems: string[]): Given[] {
  if (file === undefined || file.content === null || file.content === undefined) return [];
  if (typeof file.content !== "object" || Array.isArray(file.content)) {
    problems.push(`file ${file.name} is not a list of settings with their names, such as "nodeId: 1"`);
    return [];
  }
  const origin = file.origin ?? `file ${file.name}`;
  const settingNames = Object.keys(settings);
  return flatten(settings, file.content).flatMap(([name, raw]) => {
    const setting = Object.hasOwn(settings, name) ? settings[name] : undefined;
    if (setting !== undefined) return [{ name, setting, raw, origin }];
    // YAML reads a section whose lines are all comments as null.
    if (raw === null && settingNames.some((known) => known.startsWith(`${name}.`))) return [];
    problems.push(`${origin}: ${unknown("setting", name, settingNames)}`);
    return [];
  });
}

/**
 * Returns the settings of a file by their full names, such as `log.level`. An object in place of a setting's value is
 * kept, and the parser of the setting then refuses it.
 */
export function flatten(settings: SettingsByName, content: object, prefix = ""): [string, unknown][] {
  return Object.entries(content).flatMap(([key, value]) => {
    const name = `${prefix}${key}`;
    const isSection =
      typeof value === "object" && value !== null && !Array.isArray(value) && !Object.hasOwn(settings, name);
    return isSection ? flatten(settings, value, `${name}.`) : [[name, value] as [string, unknown]];
  });
}

function fromEnvironment(settings: SettingsByName, { environment = {} }: Sources, problems: string[]): Given[] {
  const names = new Map(Object.entries(settings).map(([name, setting]) => [variableOf(name), { name, setting }]));
  return Object.entries(environment).flatMap(([variable, raw]) => {
    if (!variable.startsWith("QUIRE_") || raw === undefined || OTHER_VARIABLES.includes(variable)) return [];
    const found = names.get(variable);
    if (found !== undefined) return [{ ...found, raw, origin: `environment ${variable}` }];
    if (isServiceVariable(variable, raw)) return [];
    problems.push(unknown("environment variable", variable, [...names.keys(), ...OTHER_VARIABLES]));
    return [];
  });
}

function fromFlags(settings: SettingsByName, { flags = {} }: Sources, problems: string[]): Given[] {
  const names = new Map(Object.entries(settings).map(([name, setting]) => [flagOf(name), { name, setting }]));
  return Object.entries(flags).flatMap(([flag, raw]) => {
    const found = names.get(flag);
    if (raw === undefined) return [];
    if (found !== undefined) return [{ ...found, raw, origin: `flag --${flag}` }];
    problems.push(
      unknown(
        "flag",
        `--${flag}`,
        [...names.keys()].map((known) => `--${known}`),
      ),
    );
    return [];
  });
}

function nest(values: Readonly<Record<string, unknown>>): Config {
  const config: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(values)) {
    const [section, inner] = name.split(".");
    if (section === undefined || inner === undefined) config[name] = value;
    else config[section] = { ...(config[section] as object | undefined), [inner]: value };
  }
  // The cast is safe, because `values` has a checked value for each setting in the table from which the type `Config`
  // is derived.
  return config as unknown as Config;
}

const BY_NAME =
  /^QUIRE_(?:\w+_)?(?:SERVICE_HOST|SERVICE_PORT(?:_\w+)?|PORT_\d+_(?:TCP|UDP|SCTP)(?:_(?:PROTO|PORT|ADDR))?)$/;
const PORT = /^QUIRE_(?:\w+_)?PORT$/;
const URL = /^(?:tcp|udp|sctp):\/\//;

/**
 * Returns whether Kubernetes has set this environment variable. In each container, Kubernetes sets variables for all
 * Services of the namespace. Each variable begins with the name of its Service. For a Service `quire` or
 * `quire-broker`, the variables look like settings: QUIRE_SERVICE_HOST, QUIRE_BROKER_SERVICE_PORT_GRPC,
 * QUIRE_PORT_9701_TCP_ADDR.
 *
 * Kubernetes sets QUIRE_PORT to a URL. With any other value, such as QUIRE_PORT=9701, the variable is a mistake of the
 * user.
 */
export const isServiceVariable = (name: string, value: string): boolean =>
  BY_NAME.test(name) || (PORT.test(name) && URL.test(value));
