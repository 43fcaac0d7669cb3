import type { ClusterView } from "../../../../core/cluster/view.ts";
import { DEFAULT_MQTT_TOPIC, type Mapping, mappingLimits, partitionOfName } from "../../model/mapping.ts";
import { covers, overlap, withoutShare } from "../../model/names.ts";
import type { MqttInfo } from "../../state/mappings/mqtt-info.ts";
import { mqttOf } from "../../state/mappings/mqtt-mappings.ts";
import type { Source } from "../mappings-port.ts";

type View = Pick<ClusterView, "section" | "topic">;
type Table = readonly (Mapping & { readonly pattern: RegExp })[];

/**
 * One state of the mappings and their topics, prepared for lookups that allocate nothing. `Mappings` describes the
 * methods.
 */
export class MappingIndex {
  readonly sources: readonly Source[];
  readonly #info: MqttInfo;
  readonly #unmapped: Pick<Mapping, "partitions">;
  readonly #present: Table;
  /** The present table, and then the former ones from the newest to the oldest. */
  readonly #tables: readonly { readonly table: Table; readonly untilMs: number }[];
  readonly #byTopic = new Map<string, readonly Source[]>();

  /** @param before the sources of the previous index. Those that have not changed stay the same objects */
  constructor(view: View, before: readonly Source[] = []) {
    this.#info = mqttOf(view);
    const { mappings, former, topics } = mqttOf(view);
    this.#unmapped = { partitions: this.#info.defaultPartitions };
    this.#present = compile(mappings);
    const replaced = former.map(({ mappings, replacedMs }) => ({
      table: compile(mappings),
      untilMs: replacedMs + mappingLimits.overlapMs,
    }));
    this.#tables = [{ table: this.#present, untilMs: Number.POSITIVE_INFINITY }, ...replaced.reverse()];
    const known = new Map(before.map((source) => [source.id, source]));
    for (const { topic, topicId, firstOffsets } of topics) {
      const sources = view.topic(topic)?.assignments.map(({ partition, replicaSetId: id }): Source => {
        const source = known.get(id);
        const firstOffset = firstOffsets[partition] ?? 0;
        return source?.firstOffset === firstOffset ? source : { topic, partition, id, topicId, firstOffset };
      });
      this.#byTopic.set(topic, sources ?? []);
    }
    const all = [...this.#byTopic.values()].flat();
    this.sources = all.length === before.length && all.every((source, at) => source === before[at]) ? before : all;
  }

  isCurrent(view: View): boolean {
    return (
      mqttOf(view) === this.#info &&
      this.#info.topics.every(({ topic }) => view.topic(topic)?.partitions === this.#byTopic.get(topic)?.length)
    );
  }

  topicOf(name: string): string {
    return firstMatch(this.#present, name)?.topic ?? DEFAULT_MQTT_TOPIC;
  }

  homeOf(name: string, key: Buffer): Source | undefined {
    const mapping = firstMatch(this.#present, name);
    return this.#byTopic.get(mapping?.topic ?? DEFAULT_MQTT_TOPIC)?.[
      partitionOfName(mapping ?? this.#unmapped, name, key)
    ];
  }

  admits(topic: string, name: string, timestampMs: number): boolean {
    for (const { table, untilMs } of this.#tables) {
      if (timestampMs >= untilMs) return false;
      if ((firstMatch(table, name)?.topic ?? DEFAULT_MQTT_TOPIC) === topic) return this.#byTopic.has(topic);
    }
    return false;
  }

  sourcesOf(filter: string): readonly Source[] {
    const topics = new Set(this.#tables.flatMap(({ table }) => topicsOf(table, withoutShare(filter))));
    return this.sources.filter(({ topic }) => topics.has(topic));
  }
}

function topicsOf(table: Table, filter: string): string[] {
  const topics: string[] = [];
  for (const mapping of table) {
    if (!overlap(mapping.filter, filter)) continue;
    topics.push(mapping.topic);
    if (covers(mapping.filter, filter)) return topics;
  }
  return [...topics, DEFAULT_MQTT_TOPIC];
}

function firstMatch(table: Table, name: string): Mapping | undefined {
  for (const mapping of table) if (mapping.pattern.test(name)) return mapping;
  return undefined;
}

const compile = (mappings: readonly Mapping[]): Table =>
  mappings.map((mapping) => ({ ...mapping, pattern: patternOf(mapping.filter) }));

/**
 * Matches the same names as `covers`. A wildcard ends at the next slash, so the time is linear in the length of the
 * name.
 */
function patternOf(filter: string): RegExp {
  const start = /^[+#]/.test(filter) ? "^(?!\\$)" : "^";
  if (filter === "#") return new RegExp(start);
  const isOpen = filter.endsWith("#");
  const levels = (isOpen ? filter.slice(0, -2) : filter).split("+").map(RegExp.escape).join("[^/]*");
  return new RegExp(`${start}${levels}${isOpen ? "(?:/|$)" : "$"}`);
}
