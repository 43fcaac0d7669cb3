import type { FoundingRecord } from "../formation/cluster-membership.js";
import { Access } from "./access.js";
import { Balance } from "./balance.js";
import { Brokers } from "./brokers.js";
import { ClusterFeatureLevel } from "./cluster-feature-level.js";
import { ConsumerGroups } from "./consumer-groups.js";
import { Moves } from "./moves.js";
import { Producers } from "./producers.js";
import { type ProtocolSection, ProtocolSections } from "./protocol-sections.js";
import { Queues } from "./queues.js";
import { Rebuilds } from "./rebuilds.js";
import { ReplicaIds } from "./replica-ids.js";
import type { CommandOf, ResultOf, SectionKey } from "./section-key.js";
import { StoreSection } from "./store-section.js";
import { Topics } from "./topics.js";

/**
 * Creates all sections of the cluster metadata, in their order in a snapshot. A new kind of metadata needs a file with
 * its section, and a line here.
 */
export const createSections = (founding: FoundingRecord, protocols: readonly SectionKey<ProtocolSection>[]) => ({
  featureLevel: new ClusterFeatureLevel(founding),
  replicaIds: new ReplicaIds(founding),
  brokers: new Brokers(founding),
  topics: new Topics(),
  producers: new Producers(),
  groups: new ConsumerGroups(),
  queues: new Queues(),
  access: new Access(),
  moves: new Moves(),
  balance: new Balance(),
  rebuilds: new Rebuilds(),
  protocols: new ProtocolSections(protocols),
  store: new StoreSection(),
});
export type MetadataSections = ReturnType<typeof createSections>;
type AnySection = MetadataSections[keyof MetadataSections];

/**
 * A command of the core that changes the cluster metadata. It is the body of an entry of kind `command`. It is checked
 * when it is applied, because other commands may have changed the metadata since it was proposed. Random values, such
 * as topic ids and placements, are part of the command, so that every broker applies the same values.
 */
export type MetadataCommand = CommandOf<AnySection>;
export type CommandResult<Kind extends MetadataCommand["kind"]> = ResultOf<AnySection, Kind>;
