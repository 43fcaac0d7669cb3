import { amqpLimits } from "../model/amqp-limits.ts";
import { type DefinitionsFile, type FileEntry, LIST_NAMES, type ListName } from "../model/definitions-file.ts";

type Entry = FileEntry<ListName>;
type Placed = readonly [list: ListName, entry: Entry];

/** The parameters come last, because a virtual host may have more queues than its limit. */
const SENDING_ORDER = [...LIST_NAMES.filter((list) => list !== "parameters"), "parameters"] as const;

/** @internal */
export interface DefinitionsPart {
  readonly json: string;
  /** The number of entries that no earlier part has. */
  readonly entries: number;
}

/**
 * Divides a file into requests. Each also has the entries that its own ones refer to, so the broker needs no memory of
 * earlier requests, not even in a dry run.
 *
 * @internal
 */
export function* definitionsParts(
  file: DefinitionsFile,
  entriesMax: number = amqpLimits.importEntriesAtOnce,
): Generator<DefinitionsPart> {
  const referencesOf = references(file);
  let part = new Map<Entry, ListName>();
  let entries = 0;
  let bytes = 0;
  for (const list of SENDING_ORDER) {
    for (const entry of file[list]) {
      for (const [of, each] of [...referencesOf(list, entry), [list, entry] as const]) {
        if (!part.has(each)) bytes += Buffer.byteLength(JSON.stringify(each));
        part.set(each, of);
      }
      entries += 1;
      if (entries < entriesMax && bytes < amqpLimits.importBytesAtOnce) continue;
      yield { json: jsonOf(part), entries };
      [part, entries, bytes] = [new Map(), 0, 0];
    }
  }
  if (entries > 0) yield { json: jsonOf(part), entries };
}

function jsonOf(part: ReadonlyMap<Entry, ListName>): string {
  const lists = LIST_NAMES.map((list) => [list, [...part].flatMap(([entry, of]) => (of === list ? entry : []))]);
  return JSON.stringify(Object.fromEntries(lists));
}

function references(file: DefinitionsFile): (list: ListName, entry: Entry) => Placed[] {
  const keyOf = (list: ListName, name: string, vhost = ""): string => JSON.stringify([list, name, vhost]);
  const known = new Map<string, Placed>();
  for (const list of ["vhosts", "users", "exchanges", "queues"] as const) {
    for (const entry of file[list])
      known.set(keyOf(list, entry.name, "vhost" in entry ? entry.vhost : ""), [list, entry]);
  }
  const topicPermissions = Map.groupBy(file.topic_permissions, ({ user, vhost }) => keyOf("permissions", user, vhost));
  return (list, entry) => {
    const keys = "vhost" in entry ? [keyOf("vhosts", String(entry.vhost))] : [];
    const limiting: Placed[] = [];
    if (list === "topic_permissions") keys.push(keyOf("users", (entry as FileEntry<"topic_permissions">).user));
    if (list === "permissions") {
      const { user, vhost } = entry as FileEntry<"permissions">;
      keys.push(keyOf("users", user));
      for (const each of topicPermissions.get(keyOf(list, user, vhost)) ?? [])
        limiting.push(["topic_permissions", each]);
    }
    if (list === "bindings") {
      const { vhost, source, destination, destination_type: type } = entry as FileEntry<"bindings">;
      keys.push(
        keyOf("exchanges", source, vhost),
        keyOf(type === "queue" ? "queues" : "exchanges", destination, vhost),
      );
    }
    return [...keys.flatMap((key) => (known.has(key) ? [known.get(key) as Placed] : [])), ...limiting];
  };
}
