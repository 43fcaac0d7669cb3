/** The commands that show and change the mappings of MQTT topics. */

import { printable } from "../../../../base/text/printable.ts";
import { command } from "../../../../cli/command-line/command.ts";
import { type ConnectionArgs, connectionOptions, withQuire } from "../../../../cli/options/connection.ts";
import { jsonOption } from "../../../../cli/options/shared-options.ts";
import { print, printJson, printMessage, table } from "../../../../cli/output/print.ts";
import type { ChangedMqttMappings, MqttAdmin, MqttMappings, Quire } from "../../../../client/index.ts";
import { DEFAULT_MQTT_TOPIC, mappingLimits, parseLevels } from "../../model/mapping.ts";

const common = { ...jsonOption, ...connectionOptions };
const filter = {
  type: "string",
  demandOption: true,
  describe: "MQTT topic filter, with + and # as wildcards",
} as const;

const MOVED = `The affected MQTT topics have moved.
Earlier records stay where they are, so subscribers may get them after newer ones.
Services that write to these MQTT topics must use the new Quire topic within ${mappingLimits.overlapMs / 60_000} minutes.`;

const COMPACTED =
  "The topic is compacted: " +
  "a subscriber that is away for longer than its compaction lag gets only the last message of each MQTT topic.";

const mappingsTable = ({ mappings, defaultPartitions }: MqttMappings): string =>
  table(
    ["POSITION", "FILTER", "TOPIC", "PARTITIONS", ...(mappings.some(({ levels }) => levels) ? ["LEVELS"] : [])],
    [
      ...mappings.map(({ filter, topic, partitions, levels }, at) => [
        String(at + 1),
        printable(filter),
        topic,
        String(partitions),
        ...(levels ? [levels.join()] : []),
      ]),
      ["–", "(all others)", DEFAULT_MQTT_TOPIC, String(defaultPartitions || "–")],
    ],
  );

async function change(
  args: ConnectionArgs & { readonly json: boolean },
  run: (mqtt: MqttAdmin, quire: Quire) => Promise<ChangedMqttMappings>,
): Promise<void> {
  const { before, after } = await withQuire(args, async (quire) => ({
    before: await quire.mqtt().mappings(),
    after: await run(quire.mqtt(), quire),
  }));
  if (args.json) return printJson(after);
  print(`${mappingsTable(after)}\n\n${after.version === before.version ? "Nothing has changed." : MOVED}`);
  if (after.isMovingRetained) print("Retained messages are still moving. Do not delete their former topic yet.");
  else if (after.version !== before.version) print("Retained messages are in their new topics.");
}

export const mqttMappingsCommand = command({
  usage: "mqtt mappings",
  summary: "Show which Quire topics hold the messages of which MQTT topics",
  options: {
    name: { type: "string", requiresArg: true, describe: "Show only where the messages of this MQTT topic go" },
    ...common,
  },
  examples: [["$0 mqtt mappings --name sensors/7/heat", "its topic and partition; the first matching filter wins"]],
  async run({ name, ...args }) {
    if (name === undefined) {
      const mappings = await withQuire(args, (quire) => quire.mqtt().mappings());
      return args.json ? printJson(mappings) : print(mappingsTable(mappings));
    }
    const place = await withQuire(args, (quire) => quire.mqtt().locate(name));
    if (args.json) return printJson({ name, ...place });
    print(
      printable(
        `${name} goes to partition ${place.partition} of topic ${place.topic}, ` +
          `because it matches ${place.filter ?? "no mapping"}.`,
      ),
    );
  },
});

export const mqttMapCommand = command({
  usage: "mqtt map <filter> <topic>",
  summary: "Send the messages of matching MQTT topics to a Quire topic",
  positionals: { filter, topic: { type: "string", demandOption: true, describe: "Name of an existing topic" } },
  options: {
    position: {
      type: "number",
      requiresArg: true,
      describe: "Place in the list, from 1. Default: the last place at which the filter can match",
    },
    partitions: {
      type: "number",
      requiresArg: true,
      describe: "Spread the MQTT topics over this many partitions. Default: as before, or all of the topic",
    },
    levels: {
      type: "string",
      requiresArg: true,
      describe:
        "Choose the partition by these levels of the MQTT topic, such as 2,4, or by all. Default: as before, or all",
    },
    ...common,
  },
  examples: [
    ["$0 mqtt map 'sensors/#' sensors", "each record has the MQTT topic as its key"],
    ["$0 mqtt map '+/+/alarm' alarms --position 1", "wins over all other mappings"],
    ["$0 mqtt map 'spBv1.0/#' plant --levels 2,4", "one partition for each Sparkplug node"],
  ],
  run: ({ filter, topic, position, partitions, levels, ...args }) =>
    change(args, async (mqtt, quire) => {
      const changed = await mqtt.map(filter, topic, {
        position,
        partitions,
        levels: levels === undefined ? undefined : parseLevels(levels),
      });
      // The caller may lack the permission to describe the topic.
      const description = await quire
        .topic(topic)
        .describe()
        .catch(() => undefined);
      if (description?.settings.cleanup?.startsWith("compact")) printMessage(COMPACTED);
      return changed;
    }),
});

export const mqttUnmapCommand = command({
  usage: "mqtt unmap <filter>",
  summary: "Remove a mapping, and keep its topic",
  positionals: { filter },
  options: common,
  examples: [["$0 mqtt unmap 'sensors/#'", "the next matching mapping, or the topic mqtt, gets these messages"]],
  run: ({ filter, ...args }) => change(args, (mqtt) => mqtt.unmap(filter)),
});
