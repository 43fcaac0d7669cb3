/** Reads and edits a list of MQTT mappings. */
import { QuireError } from "../../../base/errors.ts";
import { limits } from "../../../base/limits.ts";
import { shown } from "../../../base/shown.ts";
import { checkNames, checkNumber, refuse } from "../../../client/options/option-checks.ts";
import {
  checkLevels,
  DEFAULT_MQTT_TOPIC,
  invalidMappings,
  type Mapping,
  type MappingTable,
  partitionOfName,
  WHOLE_NAME,
} from "../model/mapping.ts";
import { covers, nameProblem, sizeProblem } from "../model/names.ts";

export interface MqttMappingRequest extends Omit<Mapping, "partitions" | "levels"> {
  /**
   * The number of partitions over which the MQTT topics are spread. Default: as before, or all that the topic has now.
   */
  readonly partitions?: number | undefined;
  /**
   * The levels of an MQTT topic that choose its partition, counted from 1, such as `[2, 4]` for Sparkplug. With `[]`,
   * the whole MQTT topic does. Default: as before.
   */
  readonly levels?: readonly number[] | undefined;
}

export interface MqttPlace {
  readonly topic: string;
  readonly partition: number;
  /** The filter of the first matching mapping. Undefined if none matches. */
  readonly filter: string | undefined;
}

export const tableFrom = ({ version, mappings, defaultPartitions }: MappingTable): MappingTable => ({
  version,
  mappings: mappings.map(({ filter, topic, partitions, levels = [] }) => ({
    filter,
    topic,
    partitions,
    ...(levels.length > 0 && { levels }),
  })),
  defaultPartitions,
});

export function checkMapping(mapping: MqttMappingRequest): Mapping {
  checkNames("a mapping", mapping, ["filter", "topic", "partitions", "levels"]);
  for (const field of ["filter", "topic"] as const)
    if (typeof mapping[field] !== "string") refuse(field, `${field} is ${shown(mapping[field])}; use a string`);
  const { filter, topic, levels } = mapping;
  if (levels !== undefined && !Array.isArray(levels))
    refuse("levels", `levels is ${shown(levels)}; use a list such as [2, 4]`);
  checkLevels(filter, levels ?? []);
  return {
    filter,
    topic,
    ...(levels && { levels }),
    partitions: checkNumber("partitions", mapping.partitions ?? 0, {
      min: 0,
      max: limits.partitionsPerTopic,
    }),
  };
}

/** Returns a checked mapping as SetMqttMappings takes it. */
export const toSent = ({ levels, ...rest }: Mapping) => ({
  ...rest,
  levels: levels?.length === 0 ? [WHOLE_NAME] : [...(levels ?? [])],
});

export function placeOf({ mappings, defaultPartitions }: MappingTable, name: string): MqttPlace {
  const problem = nameProblem(name) ?? sizeProblem(name);
  if (problem !== undefined) throw new QuireError("INVALID_NAME", `the MQTT topic ${shown(name)} ${problem}`);
  const mapping = mappings.find(({ filter }) => covers(filter, name));
  return {
    topic: mapping?.topic ?? DEFAULT_MQTT_TOPIC,
    partition: partitionOfName(mapping ?? { partitions: Math.max(1, defaultPartitions) }, name, Buffer.from(name)),
    filter: mapping?.filter,
  };
}

export function withMapping(mappings: readonly Mapping[], mapping: Mapping, position: number | undefined): Mapping[] {
  const list = mappings.filter(({ filter }) => filter !== mapping.filter);
  // A filter covers itself, so an existing mapping keeps its position.
  const usual = mappings.findIndex(({ filter }) => covers(filter, mapping.filter)) + 1 || list.length + 1;
  list.splice(checkNumber("position", position ?? usual, { min: 1, max: list.length + 1 }) - 1, 0, mapping);
  return list;
}

export function withoutMapping(
  mappings: readonly Mapping[],
  filter: string,
  { mustExist }: { readonly mustExist: boolean },
): Mapping[] {
  const list = mappings.filter((mapping) => mapping.filter !== filter);
  if (mustExist && list.length === mappings.length)
    throw invalidMappings(`no mapping has the filter ${shown(filter)}; to list them, run: quire mqtt mappings`);
  return list;
}
