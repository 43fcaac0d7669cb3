/**
 * Reads the JSON of RabbitMQ's definitions: checks its form, and fills in defaults. Unknown fields are ignored, because
 * each release of RabbitMQ adds some.
 */

import { QuireError } from "../../../base/errors.ts";
import { isJsonObject } from "../../../base/is-json-object.ts";
import { finish, type Sliced } from "../../../base/scheduler/sliced.ts";
import { shown } from "../../../base/shown.ts";
import { sortedJson } from "../../../base/sorted-json.ts";
import { tableOfJson } from "./table-json.ts";
import { QUEUE_TYPES, type QueueType, type VhostDetails } from "./topology.ts";
import { type NamedLimits, USER_LIMITS, VHOST_LIMITS } from "./vhost-details.ts";

type Json = Readonly<Record<string, unknown>>;

/** Returns undefined for a value of the wrong type. */
interface FieldType<Value> {
  readonly expected: string;
  read(value: unknown): Value | undefined;
}

const text: FieldType<string> = {
  expected: "a text",
  read: (value) => (typeof value === "string" ? value : undefined),
};
/** RabbitMQ also accepts the words in quotes. */
const flag: FieldType<boolean> = {
  expected: "true or false",
  read: (value) => [true, false].find((each) => value === each || value === String(each)),
};
const integer: FieldType<number> = {
  expected: "a whole number",
  read: (value) => (Number.isSafeInteger(value) ? (value as number) : undefined),
};
/** Erlang writes some objects as lists of pairs, and thus an empty one as an empty list. */
const object: FieldType<Json> = {
  expected: "an object",
  read(value) {
    const json =
      Array.isArray(value) && value.every((pair) => Array.isArray(pair) && typeof pair[0] === "string")
        ? Object.fromEntries(value)
        : value;
    if (!isJsonObject(json)) return undefined;
    // Refuses names that are too long, and nesting that would overflow the stack.
    tableOfJson(json);
    return json;
  },
};
/** Releases before 3.9 write the tags of a user as one text with commas. */
const words: FieldType<readonly string[]> = {
  expected: "a list of texts",
  read(value) {
    const list = typeof value === "string" ? value.split(",") : value;
    return Array.isArray(list) && list.every((word) => typeof word === "string")
      ? [...new Set(list.flatMap((word) => word.trim() || []))]
      : undefined;
  },
};
/** Leaves out everything else, because the value of another parameter may be any JSON, and may have passwords. */
const limits: FieldType<NamedLimits> = {
  expected: "an object with whole numbers",
  read(value) {
    const json = Array.isArray(value) ? object.read(value) : value;
    const given = [...VHOST_LIMITS, ...USER_LIMITS].flatMap((name) =>
      isJsonObject(json) && json[name] !== undefined ? [[name, json[name]] as const] : [],
    );
    if (!given.every(([, limit]) => Number.isSafeInteger(limit))) return undefined;
    return Object.fromEntries(given.map(([name, limit]) => [name, Math.max(-1, limit as number)]));
  },
};
const or = <Value>(type: FieldType<Value>, otherwise: Value): FieldType<Value> => ({
  ...type,
  read: (value) => type.read(value ?? otherwise),
});

const table = or(object, {});
const optional = or(text, "");
const named = { vhost: text, name: text };

/** The lists of a file, in an order in which no entry needs a later one. */
const FIELDS = {
  vhosts: { name: text, default_queue_type: optional, description: optional, tags: or(words, []), metadata: table },
  users: {
    name: text,
    password_hash: optional,
    password: optional,
    hashing_algorithm: optional,
    tags: or(words, []),
    limits,
  },
  permissions: { vhost: text, user: text, configure: optional, write: optional, read: optional },
  topic_permissions: { vhost: text, user: text, exchange: text, write: optional, read: optional },
  global_parameters: { name: text },
  parameters: { ...named, component: text, value: limits },
  policies: { ...named, pattern: text, "apply-to": or(text, "all"), priority: or(integer, 0), definition: object },
  exchanges: {
    ...named,
    type: or(text, "direct"),
    durable: or(flag, true),
    auto_delete: or(flag, false),
    internal: or(flag, false),
    arguments: table,
  },
  queues: { ...named, type: optional, durable: or(flag, true), auto_delete: or(flag, false), arguments: table },
  bindings: {
    vhost: text,
    source: text,
    destination: text,
    destination_type: or(text, "queue"),
    routing_key: optional,
    arguments: table,
  },
} as const;

export type ListName = keyof typeof FIELDS;
export const LIST_NAMES = Object.keys(FIELDS) as readonly ListName[];

export type FileEntry<List extends ListName> = {
  readonly [Field in keyof (typeof FIELDS)[List]]: (typeof FIELDS)[List][Field] extends FieldType<infer Value>
    ? Value
    : never;
};

/** This is itself a valid file of definitions, in which each entry names its virtual host, and occurs once. */
export type DefinitionsFile = { readonly [List in ListName]: readonly FileEntry<List>[] };

/** The fields that identify an entry. */
const IDENTITY: { readonly [List in ListName]: readonly (keyof FileEntry<List>)[] } = {
  vhosts: ["name"],
  users: ["name"],
  permissions: ["vhost", "user"],
  topic_permissions: ["vhost", "user", "exchange"],
  global_parameters: ["name"],
  parameters: ["vhost", "component", "name"],
  policies: ["vhost", "name"],
  exchanges: ["vhost", "name"],
  queues: ["vhost", "name"],
  bindings: ["vhost", "source", "destination", "destination_type", "routing_key", "arguments"],
};

const EXPORT = "export them with: rabbitmqctl export_definitions definitions.json";

function refuse(message: string): never {
  throw new QuireError("INVALID_FIELD", message);
}

/**
 * @param vhost takes the entries that name no virtual host, and leaves out those of other virtual hosts
 * @throws QuireError INVALID_FIELD
 */
export const readDefinitions = (json: unknown, vhost?: string): DefinitionsFile => finish(readInSlices(json, vhost));

/** See `readDefinitions`. */
export function* readInSlices(json: unknown, vhost?: string): Sliced<DefinitionsFile> {
  if (!isJsonObject(json) || LIST_NAMES.every((list) => json[list] === undefined)) {
    refuse(`the definitions are not an object with lists such as "queues", "exchanges" or "users"; ${EXPORT}`);
  }
  const home = vhost ?? text.read(json["original_vhost_name"]);
  const lists: [ListName, unknown][] = [];
  for (const list of LIST_NAMES) lists.push([list, yield* readList(list, json[list] ?? [], home)]);
  const file = Object.fromEntries(lists) as DefinitionsFile;
  const isOfOneVhost = home !== undefined && json["vhosts"] === undefined;
  const whole = isOfOneVhost
    ? {
        ...file,
        vhosts: (yield* readList(
          "vhosts",
          [{ name: home, metadata: json["metadata"] }],
          home,
        )) as FileEntry<"vhosts">[],
      }
    : file;
  if (vhost === undefined) return whole;
  const chosen = onlyVhost(whole, vhost);
  if (countOf(chosen) > Number(isOfOneVhost) || countOf(file) === 0) return chosen;
  return refuse(`the definitions have nothing for the virtual host ${shown(vhost)}; choose one that they name`);
}

export const countOf = (file: DefinitionsFile): number => LIST_NAMES.reduce((sum, list) => sum + file[list].length, 0);

function* readList(list: ListName, given: unknown, vhost: string | undefined): Sliced<Json[]> {
  if (!Array.isArray(given)) refuse(`${list} is not a list; ${EXPORT}`);
  const entries = new Map<string, Json>();
  for (const [at, item] of given.entries()) {
    const entry = readEntry(`${list}[${at}]`, FIELDS[list], item, vhost);
    const identity = sortedJson(IDENTITY[list].map((field) => entry[field]));
    const earlier = entries.get(identity);
    if (earlier === undefined) entries.set(identity, entry);
    else if (sortedJson(earlier) !== sortedJson(entry))
      refuse(`${list}[${at}] defines ${shown(JSON.parse(identity))} again, with other values; remove one`);
    yield;
  }
  return [...entries.values()];
}

function readEntry(
  path: string,
  fields: Readonly<Record<string, FieldType<unknown>>>,
  item: unknown,
  vhost: string | undefined,
): Json {
  if (!isJsonObject(item)) refuse(`${path} is not an object`);
  const entry: Record<string, unknown> = {};
  for (const [field, { expected, read }] of Object.entries(fields)) {
    const value = field === "vhost" ? (item[field] ?? vhost) : item[field];
    entry[field] = read(value);
    if (entry[field] !== undefined) continue;
    if (value === undefined && field === "vhost")
      refuse(`${path} names no virtual host; choose one for the import, as with --vhost`);
    const found = value === undefined ? "missing" : field.startsWith("password") ? "invalid" : shown(value);
    refuse(`${path}.${field} is ${found}; it must be ${expected}`);
  }
  return entry;
}

/** Keeps the users that have permissions in the virtual host. */
function onlyVhost(file: DefinitionsFile, vhost: string): DefinitionsFile {
  const users = new Set(file.permissions.filter((each) => each.vhost === vhost).map(({ user }) => user));
  const within = LIST_NAMES.map((list) => [
    list,
    (file[list] as readonly Json[]).filter((entry) => entry["vhost"] === vhost),
  ]);
  return {
    ...(Object.fromEntries(within) as DefinitionsFile),
    vhosts: file.vhosts.filter(({ name }) => name === vhost),
    users: file.users.filter(({ name }) => users.has(name)),
  };
}

/** RabbitMQ writes the text `undefined` for a virtual host without a default. */
export const defaultQueueTypeOf = (vhost: FileEntry<"vhosts">): QueueType | undefined =>
  QUEUE_TYPES.find((type) => type === vhost.default_queue_type) ??
  QUEUE_TYPES.find((type) => type === vhost.metadata["default_queue_type"]);

/** An export has the description and the tags in `metadata`, and a request beside it. */
export const textsOf = ({ description, tags, metadata }: FileEntry<"vhosts">): VhostDetails => ({
  description: description || (text.read(metadata["description"]) ?? ""),
  tags: (tags.length > 0 ? tags : (words.read(metadata["tags"]) ?? [])).join(","),
});
