/** Mappings decide which topic holds the messages of a name. The first match wins. */
import { QuireError } from "../../../base/errors.js";
import { covers, filterProblem, isShared, sizeProblem } from "./names.js";

/** The topic of the names that no mapping matches. */
export const DEFAULT_MQTT_TOPIC = "mqtt";

export interface Mapping {
  readonly filter: string;
  readonly topic: string;
  /** The names are spread over this many partitions, so partitions that the topic gets later move no name. */
  readonly partitions: number;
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
