/** The listener and the settings of Kafka. */

import { limits } from "../../../base/limits.ts";
import { duration, integer, yesOrNo } from "../../../base/settings/kinds.ts";
import {
  type FurtherListener,
  type HasProtocols,
  type ProtocolSettings,
  type SectionOf,
  sectionOf,
} from "../../../base/settings/protocol-settings.ts";

const settings = {
  autoCreateTopics: yesOrNo({
    default: false,
    doc: "Whether a missing topic is created when a Kafka client asks for it.",
  }),
  defaultPartitions: integer({
    default: 1,
    min: 1,
    max: limits.partitionsPerTopic,
    doc: "Partitions of a topic for which a Kafka client names no number.",
  }),
  initialRebalanceDelayMs: duration({
    default: 300,
    min: 0,
    max: 60_000,
    doc: "How long the first rebalance of an empty Kafka group waits for each additional member.",
  }),
  sessionTimeoutMs: duration({
    default: 45_000,
    min: 1_000,
    max: 1_800_000,
    doc:
      "A Kafka consumer with group.protocol=consumer leaves its group after this time without a heartbeat. " +
      "Classic consumers choose their own.",
  }),
};

const connectWith = (addresses: readonly string[]): string => `bootstrap.servers=${addresses.join(",")}`;

/** A client learns the addresses of the listener through which it asks. Each listener needs them in the metadata. */
const forNetwork = (name: string, usualPort: number): FurtherListener => ({
  name,
  title: `${name} Kafka`,
  usualPort,
  clientsFindLeaders: true,
  connectWith,
  repeats: "kafka",
});

export const kafkaSettings: ProtocolSettings = {
  name: "kafka",
  title: "Kafka",
  usualPort: 9092,
  clientsFindLeaders: true,
  connectWith,
  further: [forNetwork("internal", 19092), forNetwork("external", 29092)],
  // Kafka creates missing topics by default, and its tutorials rely on that.
  dev: { settings: { autoCreateTopics: "true" }, effect: "missing topics are created for them" },
  settings,
};

export const kafkaConfig = (config: HasProtocols): SectionOf<typeof settings> =>
  sectionOf(config, { name: kafkaSettings.name, settings });
