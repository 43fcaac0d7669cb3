import { plural } from "../../../base/text/format.ts";
import { printable } from "../../../base/text/printable.ts";
import type { Quire } from "../../../client/index.ts";
import { DEFAULT_MQTT_TOPIC } from "../model/mapping.ts";

/** A mapping has its own number of partitions, which a growth does not change. */
export const mqttGrowthNotes = {
  subject: "MQTT mappings",
  async find(quire: Quire, topic: string): Promise<string[]> {
    const { mappings, defaultPartitions } = await quire.mqtt().mappings();
    return [...mappings, { filter: "#", topic: DEFAULT_MQTT_TOPIC, partitions: defaultPartitions }]
      .filter((mapping) => mapping.topic === topic && mapping.partitions > 0)
      .map(
        ({ filter, partitions }) =>
          `The MQTT mapping ${printable(filter)} keeps its ${plural(partitions, "partition")}. ` +
          "Mapping it to more partitions does not keep the order.",
      );
  },
};
