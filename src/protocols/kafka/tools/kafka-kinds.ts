import { features, supports } from "../../../base/feature-level.ts";
import { namedThings } from "../../../base/text/named-things.ts";
import type { StateKind } from "../../../tools/state-kinds/state-kind.ts";

const WITH_CONSUMER_GROUPS = { omitted: "", notNamedBecause: "the search for consumer groups includes Kafka's" };

/** The engines copy the offsets themselves, because a backup must read them while commits pause. */
const offsets: StateKind = {
  name: "Kafka groups",
  title: "offsets of [Kafka groups](#kafka-groups)",
  storedIn: { modules: ["kafka-groups"] },
  backup: { copied: "" },
  mirror: { copied: "like those of consumer groups" },
  definition: WITH_CONSUMER_GROUPS,
};

const offsetMetadata: StateKind = {
  name: "metadata of Kafka offsets",
  storedIn: { modules: ["kafka-groups"] },
  backup: {
    copied: "",
    find({ manifest, featureLevel }) {
      if (supports(featureLevel, features.exactCopies)) return [];
      const names = manifest.topics.flatMap(({ partitions }) =>
        partitions.flatMap(({ kafkaGroups = [] }) => kafkaGroups.map(({ group }) => group)),
      );
      return namedThings(
        names,
        "Kafka group",
        `below feature level ${features.exactCopies.level}, any offset metadata of`,
      );
    },
  },
  mirror: {
    copied: "",
    async find({ source, featureLevel, hasGroup }) {
      if (supports(featureLevel, features.exactCopies)) return [];
      const names = (await (await source.backupCalls()).kafkaGroups()).map(({ name }) => name).filter(hasGroup);
      const [level, part] = !supports(featureLevel, features.kafka)
        ? [features.kafka.level, "the offsets"]
        : [features.exactCopies.level, "any offset metadata"];
      return namedThings(names, "Kafka group", `below feature level ${level}, ${part} of`);
    },
  },
  definition: WITH_CONSUMER_GROUPS,
};

export const kafkaKinds: readonly StateKind[] = [offsets, offsetMetadata];
