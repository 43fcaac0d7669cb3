import type { FoundingRecord } from "../formation/cluster-membership.ts";
import { Access } from "./access.ts";
import { Balance } from "./balance.ts";
import { Brokers } from "./brokers.ts";
import { ClusterFeatureLevel } from "./cluster-feature-level.ts";
import { ConsumerGroups } from "./consumer-groups.ts";
import { Moves } from "./moves.ts";
import { Producers } from "./producers.ts";
import { type ProtocolSection, ProtocolSections } from "./protocol-sections.ts";
import { Queues } from "./queues.ts";
import { Rebuilds } from "./rebuilds.ts";
import { ReplicaIds } from "./replica-ids.ts";
import type { CommandOf, ResultOf, SectionKey } from "./section-key.ts";
import { StoreSection } from "./store-section.ts";
import { Topics } from "./topics.ts";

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
