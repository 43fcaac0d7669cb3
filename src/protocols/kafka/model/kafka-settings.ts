/** The listener and the settings of Kafka. */

import { features } from "../../../base/feature-level.ts";
import { limits } from "../../../base/limits.ts";
import { formerly } from "../../../base/settings/compatibility.ts";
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
  exactAcls: formerly(
    yesOrNo({
      default: true,
      doc: "Whether Kafka clients need DESCRIBE_CONFIGS to read configurations, and CREATE on the cluster allows all topics.",
    }),
    {
      changedIn: "0.5",
      value: false,
      change:
        "As in Kafka, a Kafka client with restricted permissions needs describe-configs or alter to read " +
        "configurations and quotas. create or all on the cluster lets it create every topic.",
    },
  ),
  exactConfigs: formerly(
    yesOrNo({
      default: true,
      doc: "Whether a topic's compression.type takes effect, and a max.message.bytes of 2 MiB allows records of that size.",
    }),
    {
      changedIn: "0.5",
      value: false,
      change:
        "As in Kafka, brokers compress the batches of Kafka producers as a topic's compression.type says, so its " +
        "consumers need that codec. Setting max.message.bytes to its default of 2 MiB allows records above 1 MiB.",
    },
  ),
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
  featureLevel: features.listeners.level,
  clientsFindLeaders: true,
  connectWith,
  repeats: "kafka",
});

export const kafkaSettings: ProtocolSettings = {
  name: "kafka",
  title: "Kafka",
  usualPort: 9092,
  featureLevel: features.kafka.level,
  clientsFindLeaders: true,
  connectWith,
  further: [forNetwork("internal", 19092), forNetwork("external", 29092)],
  // Kafka creates missing topics by default, and its tutorials rely on that.
  dev: { settings: { autoCreateTopics: "true" }, effect: "missing topics are created for them" },
  settings,
};

export const kafkaConfig = (config: HasProtocols): SectionOf<typeof settings> =>
  sectionOf(config, { name: kafkaSettings.name, settings });
