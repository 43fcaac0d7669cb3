/** The kinds of settings. Each kind parses values from text, JSON and YAML, checks their bounds and formats them. */

import { isPlainName } from "../access/access-names.ts";
import { addressProblem } from "../address.ts";
import { limits } from "../limits.ts";
import { shown } from "../shown.ts";
import { formatBytes, formatDuration } from "../text/exact-units.ts";
import { durationAmbiguity, numberAmbiguity, parseBytes, parseCount, parseDuration } from "../text/parse-units.ts";
import { describeBounds, isWithin, type NumberBounds } from "../topics/number-bounds.ts";

/** Describes a setting and parses its values. `T` is the type of a parsed value. */
export interface Setting<T> {
  /** The accepted values as text for users: `1 KiB to 1 MiB`, `host:port`, … */
  readonly accepts: string;
  readonly default: T;
  /** The description in the help texts. */
  readonly doc: string;
  /**
   * Returns the parsed value, or a problem that completes an error message after the word `which`:
   * `is outside 1 to 10`.
   */
  parse(raw: unknown): { readonly value: T } | { readonly problem: string };
  show(value: T): string;
}

/** A broker that creates the cluster together with the other founders. */
export interface Founder {
  readonly nodeId: number;
  /** The address for other brokers (`host:port`). */
  readonly address: string;
}

function numeric(kind: {
  default: number;
  doc: string;
  bounds: NumberBounds;
  example: string;
  unit: (text: string) => number | undefined;
  ambiguity?: (text: string) => string | undefined;
  show: (value: number) => string;
}): Setting<number> {
  const range = describeBounds(kind.bounds, kind.show);
  return {
    accepts: range,
    default: kind.default,
    doc: kind.doc,
    parse(raw) {
      const text = typeof raw === "string" ? raw : "";
      const ambiguity = (kind.ambiguity ?? numberAmbiguity)(text);
      const value = typeof raw === "number" ? raw : kind.unit(text);
      if (value === undefined || !Number.isSafeInteger(value))
        return { problem: ambiguity ?? `is not ${kind.example}` };
      return isWithin(value, kind.bounds) ? { value } : { problem: `is outside ${range}` };
    },
    show: kind.show,
  };
}

type NumericOptions = { readonly default: number; readonly doc: string } & NumberBounds;

export const integer = ({ default: preset, doc, ...bounds }: NumericOptions): Setting<number> =>
  numeric({
    default: preset,
    doc,
    bounds,
    example: "a whole number",
    unit: parseCount,
    show: (value) => value.toLocaleString("en"),
  });

export const bytes = ({ default: preset, doc, ...bounds }: NumericOptions): Setting<number> =>
  numeric({ default: preset, doc, bounds, example: "a size such as 64MiB", unit: parseBytes, show: formatBytes });

export const duration = ({ default: preset, doc, ...bounds }: NumericOptions): Setting<number> =>
  numeric({
    default: preset,
    doc,
    bounds,
    example: "a duration such as 500ms, 10s or 7d",
    unit: parseDuration,
    ambiguity: durationAmbiguity,
    show: formatDuration,
  });

export const text = (options: {
  default: string;
  doc: string;
  lengthMin?: number;
  lengthMax: number;
}): Setting<string> => ({
  accepts: "text",
  default: options.default,
  doc: options.doc,
  parse(raw) {
    const value = typeof raw === "number" ? String(raw) : raw;
    if (typeof value !== "string") return { problem: "is not text" };
    if (value.length < (options.lengthMin ?? 0)) return { problem: "is empty" };
    return value.length > options.lengthMax ? { problem: `is longer than ${options.lengthMax} characters` } : { value };
  },
  show: (value) => value,
});

export const choice = <const T extends string>(options: { default: T; doc: string; of: readonly T[] }): Setting<T> => ({
  accepts: options.of.join(" | "),
  default: options.default,
  doc: options.doc,
  parse(raw) {
    const value = options.of.find((known) => known === raw);
    return value === undefined ? { problem: `is not one of ${options.of.join(", ")}` } : { value };
  },
  show: (value) => value,
});

export const yesOrNo = (options: { default: boolean; doc: string }): Setting<boolean> => ({
  accepts: "true | false",
  default: options.default,
  doc: options.doc,
  parse(raw) {
    const value = [true, false].find((known) => raw === known || raw === String(known));
    return value === undefined ? { problem: "is neither true nor false" } : { value };
  },
  show: String,
});

/**
 * Returns a setting for an address (`host:port`). If `optional` is true, the address can be empty. If `canBeOff` is
 * true, it can be the text `off`.
 */
export const address = (options: {
  default: string;
  doc: string;
  portMin: 0 | 1;
  optional?: boolean;
  canBeOff?: boolean;
}): Setting<string> => ({
  accepts: options.canBeOff === true ? "host:port | off" : "host:port",
  default: options.default,
  doc: options.doc,
  parse(raw) {
    // YAML 1.1 reads the word `off` as false, and tools that write settings files may do so too.
    if (options.canBeOff === true && (raw === "off" || raw === false)) return { value: "off" };
    if (typeof raw !== "string") return { problem: "is not host:port" };
    const value = raw.trim();
    const problem = value === "" && options.optional === true ? undefined : addressProblem(value, options);
    return problem === undefined ? { value } : { problem };
  },
  show: (value) => value,
});

/** Returns a setting for a list. Users can also write the list as text, with commas between the items. */
function listOf<T>(options: {
  doc: string;
  accepts: string;
  parseItem: (item: string) => T | string;
  show: (item: T) => string;
}): Setting<readonly T[]> {
  return {
    accepts: options.accepts,
    default: [],
    doc: options.doc,
    parse(raw) {
      const items = typeof raw === "string" ? raw.split(",").filter((item) => item.trim() !== "") : raw;
      if (!Array.isArray(items)) return { problem: `is not a list of ${options.accepts}` };
      const value: T[] = [];
      for (const item of items) {
        const parsed =
          typeof item === "string" ? options.parseItem(item.trim()) : `is not a list of ${options.accepts}`;
        if (typeof parsed === "string") return { problem: `has ${shown(item)}, which ${parsed}` };
        value.push(parsed);
      }
      return { value };
    },
    show: (value) => value.map(options.show).join(","),
  };
}

/**
 * Returns a setting for a list of founders, such as `1@host:9801,2@host:9802`. Each id and each address can occur only
 * once.
 */
export function founders(options: { doc: string }): Setting<readonly Founder[]> {
  const list = listOf<Founder>({
    doc: options.doc,
    accepts: "id@host:port, …",
    parseItem(item) {
      const [, id, where = ""] = /^(\d+)@(.+)$/.exec(item) ?? [];
      const nodeId = Number(id);
      if (id === undefined || nodeId < 1 || nodeId > limits.nodeIdMax)
        return `is not id@host:port with an id from 1 to ${limits.nodeIdMax}`;
      return addressProblem(where, { portMin: 1 }) ?? { nodeId, address: where };
    },
    show: (founder) => `${founder.nodeId}@${founder.address}`,
  });
  return {
    ...list,
    parse(raw) {
      const parsed = list.parse(raw);
      if ("problem" in parsed) return parsed;
      const duplicate =
        firstDuplicate(parsed.value.map((founder) => `id ${founder.nodeId}`)) ??
        firstDuplicate(parsed.value.map((founder) => founder.address));
      return duplicate === undefined ? parsed : { problem: `has ${duplicate} twice` };
    },
  };
}

/** Returns a setting for a list of texts. `problemOf` returns what is wrong with an item. */
export function textList(options: {
  doc: string;
  accepts: string;
  problemOf: (item: string) => string | undefined;
  normalize?: (item: string) => string;
}): Setting<readonly string[]> {
  const { doc, accepts, problemOf, normalize = (item) => item } = options;
  const list = listOf<{ text: string }>({
    doc,
    accepts,
    parseItem: (item) => problemOf(item) ?? { text: normalize(item) },
    show: (item) => item.text,
  });
  return {
    accepts,
    default: [],
    doc,
    parse(raw) {
      const parsed = list.parse(raw);
      return "problem" in parsed ? parsed : { value: parsed.value.map((item) => item.text) };
    },
    show: (value) => value.join(","),
  };
}

/** Returns a setting for a list of addresses, such as `host:9801,host:9802`. */
export const addresses = ({ doc }: { doc: string }): Setting<readonly string[]> =>
  textList({ doc, accepts: "host:port, …", problemOf: (item) => addressProblem(item, { portMin: 1 }) });

/** Matches a host name without a port. */
const HOST_NAME = /^[a-z0-9](?:[a-z0-9._-]*[a-z0-9])?$/i;

/** Returns a setting for a list of host names, such as `quire.example,broker-1`. */
export const hostNames = ({ doc }: { doc: string }): Setting<readonly string[]> =>
  textList({
    doc,
    accepts: "host, …",
    problemOf: (item) => (HOST_NAME.test(item) ? undefined : "is not a host name without a port"),
    normalize: (item) => item.toLowerCase(),
  });

/** Returns a setting for a list of the origins of web pages. A sandboxed page or a local file has the origin `null`. */
export const origins = ({ doc }: { doc: string }): Setting<readonly string[]> =>
  textList({
    doc,
    accepts: "origin, …",
    problemOf: (item) =>
      /^(\*|null|[a-z][\w+.-]*:\/\/[^\s/*]*)$/i.test(item)
        ? undefined
        : "is not an origin such as https://app.example.com, without a path",
    normalize: (item) => item.toLowerCase(),
  });

/** Returns a setting for a list of user names, such as `admin,oidc:ada`. */
export const userNames = ({ doc }: { doc: string }): Setting<readonly string[]> =>
  textList({
    doc,
    accepts: "user, …",
    problemOf: (item) => (/^[^\s*]+$/.test(item) ? undefined : "is not the name of a user"),
  });

/** Returns a setting for a list of fleets with a file each, such as `sensors=/etc/quire/sensors.crt`. */
export const fleetFiles = ({
  doc,
}: {
  doc: string;
}): Setting<readonly { readonly fleet: string; readonly file: string }[]> =>
  listOf<{ fleet: string; file: string }>({
    doc,
    accepts: "fleet=file, …",
    parseItem(item) {
      const [, fleet = "", file = ""] = /^([^=]+)=(.+)$/.exec(item) ?? [];
      return isPlainName(fleet) ? { fleet, file } : "is not fleet=file, with a name from a-z 0-9 . _ - @";
    },
    show: ({ fleet, file }) => `${fleet}=${file}`,
  });

const firstDuplicate = (items: readonly string[]): string | undefined =>
  items.find((item, at) => items.indexOf(item) !== at);
