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
  backup: { copied: "" },
  mirror: { copied: "" },
  definition: WITH_CONSUMER_GROUPS,
};

export const kafkaKinds: readonly StateKind[] = [offsets, offsetMetadata];
