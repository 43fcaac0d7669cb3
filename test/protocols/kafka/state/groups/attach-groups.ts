import type { LocalDataPlane } from "../../../../../src/core/broker/data-plane.ts";
import type { GrowthRequests } from "../../../../../src/protocols/kafka/state/groups/child-waits.ts";
import type { KafkaGroupSettings } from "../../../../../src/protocols/kafka/state/groups/kafka-groups-port.ts";
import { LocalKafkaGroups } from "../../../../../src/protocols/kafka/state/groups/local-kafka-groups.ts";

export const defaultKafkaGroupSettings: KafkaGroupSettings = {
  initialRebalanceDelayMs: 300,
  offsetsRetentionMs: 7 * 86_400_000,
  sessionTimeoutMs: 45_000,
};

/** For tests whose topics never grow. */
export const withoutGrowth: GrowthRequests = {
  findFetches: async () => [],
  findWaits: async () => [],
  firstOffsets: async () => [],
  catchUp: async () => true,
};

/** The options of `ChildWaits` for a group without offsets. */
export const withoutOffsets = {
  groupId: "g",
  requests: withoutGrowth,
  offsetOf: () => undefined,
  isProvisional: () => false,
  commit: async () => {},
  remove: async () => {},
};

export const attachGroups = (
  { parts, services }: LocalDataPlane,
  settings = defaultKafkaGroupSettings,
): LocalKafkaGroups => parts.add(new LocalKafkaGroups({ ...services, settings, growth: withoutGrowth }));
