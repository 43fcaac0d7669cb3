/** Mappings decide which topic holds the messages of a name. The first match wins. */

import { partitionOfKey } from "../../../base/algorithms/murmur2.ts";
import { QuireError } from "../../../base/errors.ts";
import { mqttLimits } from "./mqtt-limits.ts";
import { covers, filterProblem, isShared, sizeProblem } from "./names.ts";

/** The topic of the names that no mapping matches. */
export const DEFAULT_MQTT_TOPIC = "mqtt";

export interface Mapping {
  readonly filter: string;
  readonly topic: string;
  /** The names are spread over this many partitions, so partitions that the topic gets later move no name. */
  readonly partitions: number;
  /** The levels of a name that choose its partition, counted from 1 and rising. Absent if the whole name does. */
  readonly levels?: readonly number[];
}

/** The mappings that are in force. */
export interface MappingTable {
  /** Counts the changes that users have made. */
  readonly version: number;
  readonly mappings: readonly Mapping[];
  /** `Mapping.partitions` of the default topic. 0 while MQTT does not use that topic. */
  readonly defaultPartitions: number;
}

export interface ChangedMappings extends MappingTable {
  /**
   * Whether retained messages may still be in their former topics, which must not be deleted yet. Setting the same
   * mappings again waits once more.
   */
  readonly isMovingRetained: boolean;
}

export const mappingLimits = {
  mappings: 100,
  filterBytes: 256,
  /** Replicas apply this limit, so a change needs a feature level. */
  formerTables: 200,
  /**
   * Replaced mappings admit records with timestamps up to this long after the change, because brokers and services do
   * not switch at the same moment.
   */
  overlapMs: 5 * 60_000,
  /**
   * A broker without a controller accepts messages for this long. The rest of `overlapMs` covers the differences of
   * clocks.
   */
  aloneMs: 4 * 60_000,
  /** Replaced mappings are kept at least this long, for feeds that are behind. */
  keptMs: 60 * 60_000,
} as const;

export const invalidMappings = (description: string): QuireError =>
  new QuireError("INVALID_FIELD", description, { fields: [{ field: "mappings", description }] });

/** @throws QuireError INVALID_FIELD for an invalid filter, and for one that an earlier filter hides */
export function checkMappingFilters(filters: readonly string[]): void {
  const { mappings, filterBytes } = mappingLimits;
  if (filters.length > mappings)
    throw invalidMappings(
      `there are ${filters.length} mappings; the limit is ${mappings}: combine some with wildcards`,
    );
  for (const [at, filter] of filters.entries()) {
    const bytes = Buffer.byteLength(filter);
    if (bytes > filterBytes)
      throw invalidMappings(`the filter of mapping ${at + 1} has ${bytes} bytes; the limit is ${filterBytes}`);
    const problem = isShared(filter)
      ? "is a shared subscription; leave out $share/GROUP/"
      : (filterProblem(filter) ?? sizeProblem(filter));
    if (problem !== undefined) throw invalidMappings(`the filter ${JSON.stringify(filter)} ${problem}`);
    const earlier = filters.slice(0, at).find((other) => covers(other, filter));
    if (earlier === filter)
      throw invalidMappings(`the filter ${JSON.stringify(filter)} is mapped twice; remove one mapping`);
    if (earlier !== undefined) {
      throw invalidMappings(
        `the mapping of ${JSON.stringify(filter)} can never match, ` +
          `because ${JSON.stringify(earlier)} comes first; change their order`,
      );
    }
  }
}

/** Replaces `levels` in a request that removes them, because an empty list keeps them. */
export const WHOLE_NAME = 0;

/**
 * Returns the partition of a name. With levels, the hashed key is those levels with slashes between them. A level that
 * the name lacks is empty.
 *
 * @param key the name in UTF-8
 */
export function partitionOfName(
  { partitions, levels }: Omit<Mapping, "filter" | "topic">,
  name: string,
  key: Buffer,
): number {
  if (partitions === 1) return 0;
  if (levels === undefined) return partitionOfKey(key, partitions);
  const all = name.split("/");
  return partitionOfKey(Buffer.from(levels.map((level) => all[level - 1] ?? "").join("/")), partitions);
}

/** Reads a list such as `2,4`. `all` is the empty list. @throws QuireError INVALID_FIELD */
export function parseLevels(text: string): number[] {
  if (text === "all") return [];
  if (!/^ *\d+ *(, *\d+ *)*$/.test(text)) throw invalidMappings("levels must be numbers such as 2,4, or the word all");
  return text.split(",").map(Number);
}

/** @throws QuireError INVALID_FIELD unless the levels rise, and a name that matches the filter can have them */
export function checkLevels(filter: string, levels: readonly number[]): void {
  const last = filter.endsWith("#") ? mqttLimits.nameLevels : filter.split("/").length;
  if (levels.every((level, at) => Number.isInteger(level) && level > (levels[at - 1] ?? 0) && level <= last)) return;
  throw invalidMappings(`the levels of ${JSON.stringify(filter)} must be rising numbers from 1 to ${last}`);
}

/** Whether a request gives a mapping levels. */
export const setsLevels = ({ levels = [] }: Pick<Mapping, "levels">): boolean =>
  levels.some((level) => level !== WHOLE_NAME);
