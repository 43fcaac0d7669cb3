import { QuireError } from "../../../base/errors.ts";
import { limits } from "../../../base/limits.ts";
import { checkTopicName } from "../../../base/names.ts";
import type { Quire } from "../../../client/index.ts";
import { inlineYaml } from "../../../tools/cluster-file/format/inline-yaml.ts";
import { count, list, record, text, type ValueOf } from "../../../tools/cluster-file/format/shapes.ts";
import {
  type Action,
  may,
  type Planning,
  refuseSetting,
  type Section,
} from "../../../tools/cluster-file/sections/section.ts";
import { topicLabel, topics } from "../../../tools/cluster-file/sections/topics.ts";
import { checkLevels, checkMappingFilters, DEFAULT_MQTT_TOPIC } from "../model/mapping.ts";
import { mqttLimits } from "../model/mqtt-limits.ts";
import { covers } from "../model/names.ts";

const shape = record(
  {
    filter: text("An MQTT filter, with + and # as wildcards."),
    topic: text("The Quire topic that holds the messages of matching MQTT topics."),
  },
  {
    partitions: count("The partitions over which the MQTT topics are spread. Default: all.", {
      min: 1,
      max: limits.partitionsPerTopic,
    }),
    levels: list(
      "The levels of an MQTT topic that choose its partition, such as [2, 4]. With [], all do.",
      count("A level, counted from 1.", { min: 1, max: mqttLimits.nameLevels }),
    ),
  },
);
type Entry = ValueOf<typeof shape>;

const tableOf = (quire: Quire) => quire.mqtt().mappings();

export const mqttMappings: Section<Entry> = {
  key: "mqttMappings",
  description: "The Quire topics that hold MQTT topics. The first match wins.",
  shape,
  toSeeAll: [may("describe", "cluster")],
  refersTo: [topics],
  isOrdered: true,
  neverPruned: [topicLabel(DEFAULT_MQTT_TOPIC)],
  label: ({ filter }) => `MQTT mapping ${inlineYaml(filter)}`,
  check({ filter, topic, levels = [] }) {
    checkMappingFilters([filter]);
    checkLevels(filter, levels);
    checkTopicName(topic);
  },
  list: async ({ once }) => (await once(tableOf)).mappings,
  uses: ({ topic }) => [topicLabel(topic)],
  compare({ wanted, found, differences: all }, planning) {
    const keepsWholeName = wanted.levels?.length === 0 && found.levels === undefined;
    const differences = all.filter(({ setting }) => setting !== "levels" || !keepsWholeName);
    const lists = [planning.found(mqttMappings), planning.wanted(mqttMappings)];
    const isInBoth = (label: string): boolean => lists.every((each) => each.has(label));
    const [before, after] = lists.map(
      (each) => [...each.keys()].filter(isInBoth).indexOf(mqttMappings.label(wanted)) + 1,
    );
    return before === after ? differences : [...differences, { setting: "position", before, after }];
  },
  set({ wanted: { topic, partitions = 1 }, found }, planning) {
    const label = topicLabel(topic);
    const available =
      planning.wanted(topics).get(label)?.partitions ?? planning.found(topics).get(label)?.partitions ?? 1;
    if (partitions > available) refuseSetting("partitions", `is ${partitions}; give ${label} at least as many`);
    return {
      ...setAll(planning),
      losses: found ? ["MQTT topics move, so subscribers may get their earlier messages after newer ones."] : [],
    };
  },
  remove: (_, planning) => setAll(planning),
};

/** Every action sets the final list, so that no name moves twice. The cluster ignores the repetitions. */
function setAll(planning: Planning): Action {
  const mappings = finalMappings(planning);
  checkMappingFilters(mappings.map(({ filter }) => filter));
  return {
    needs: [may("alter", "cluster")],
    async run() {
      const request = { version: (await planning.once(tableOf)).version, mappings };
      const { isMovingRetained } = await planning.quire.mqtt().setMappings(request);
      // A later action may delete their former topic.
      if (isMovingRetained && planning.prunes)
        throw new QuireError(
          "NOT_READY",
          "retained messages are still moving; wait before you prune their former topic",
        );
    },
  };
}

/** An unlisted mapping stays before its successor, and before every filter that would hide it. */
function finalMappings(planning: Planning): Entry[] {
  const mappings = [...planning.wanted(mqttMappings).values()];
  if (planning.prunes) return mappings;
  let next = mappings.length;
  for (const found of [...planning.found(mqttMappings).values()].reverse()) {
    const listed = mappings.findIndex(({ filter }) => filter === found.filter);
    const hiding = mappings.slice(0, next).findIndex(({ filter }) => covers(filter, found.filter));
    next = [listed, hiding].find((at) => at >= 0) ?? next;
    if (listed < 0) mappings.splice(next, 0, found);
  }
  return mappings;
}
