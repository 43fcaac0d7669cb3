import { parseJsonInSlices } from "../../../base/algorithms/parse-json-in-slices.ts";
import { QuireError } from "../../../base/errors.ts";
import { METADATA_REPLICA_SET, type ReplicaId, type ReplicaSetId } from "../../../base/ids.ts";
import { finish, type Sliced } from "../../../base/scheduler/sliced.ts";
import { majority } from "../../../base/topics/quorum-settings.ts";
import type { Configuration, Member } from "../../replica/replica-ports.ts";
import type { FoundingRecord } from "../formation/cluster-membership.ts";
import { unknownCommand } from "./metadata-command.ts";
import { type Applied, type MetadataSection, restoreSections } from "./metadata-section.ts";
import { createSections, type MetadataCommand, type MetadataSections } from "./metadata-sections.ts";
import { everyReplica, quorumsOf } from "./partition-move.ts";
import type { ProtocolSection } from "./protocol-sections.ts";
import { jsonInSlices } from "./saved-rows.ts";
import type { SectionKey } from "./section-key.ts";

/** Snapshots of this version have fewer fields. */
const VERSION_AT_LEVEL_1 = 1;
const VERSION = 2;

interface SnapshotHead {
  readonly version: number;
  readonly clusterId: string;
}

/**
 * The configuration that a replica set should have according to the cluster metadata. Its `basis`, if any, is a
 * minimum.
 */
export type TargetConfiguration = Omit<Configuration, "incoming">;

/**
 * The state of the cluster metadata, with a section for each kind of metadata. The same founding record and the same
 * commands give the same state on every broker. `Own` types further commands, which belong to a protocol.
 */
export class MetadataState<Own extends { readonly kind: string } = never> {
  readonly founding: FoundingRecord;
  readonly #protocols: readonly SectionKey<ProtocolSection>[];
  #sections: MetadataSections;

  /** @param protocols the sections of the installed protocols, in their order in a snapshot */
  constructor(founding: FoundingRecord, protocols: readonly SectionKey<ProtocolSection>[] = []) {
    this.#protocols = protocols;
    this.founding = founding;
    this.#sections = createSections(founding, protocols);
  }

  /** The present sections. The next `restore` replaces them, so callers must not keep them. */
  get sections(): MetadataSections {
    return this.#sections;
  }

  /**
   * @param acceptedTimeMs see `ApplyContext`
   * @param index the log index of the command
   * @throws QuireError if the command is refused; UNSUPPORTED for a command of a newer release. The state is then
   *   unchanged
   */
  apply(command: MetadataCommand | Own, acceptedTimeMs?: number, index = 0): Applied {
    const sections = this.#sections;
    for (const { commands } of Object.values<MetadataSection>(sections)) {
      const apply = Object.hasOwn(commands, command.kind) ? commands[command.kind] : undefined;
      // The cast is safe, because each handler is registered under the kind of its command.
      if (apply !== undefined) return apply(command as never, { sections, acceptedTimeMs, index });
    }
    throw unknownCommand(command.kind);
  }

  snapshot(): Buffer {
    return Buffer.from(JSON.stringify(this.#saved()));
  }

  /** Returns a computation of the snapshot of the present state. Commands may be applied while it runs. */
  snapshotInSlices(): Sliced<Buffer> {
    return jsonInSlices(this.#saved());
  }

  #saved(): object {
    const saved = Object.values<MetadataSection>(this.#sections).map((section) => section.save());
    return Object.assign({ version: VERSION, clusterId: this.founding.clusterId }, ...saved);
  }

  /**
   * @throws QuireError UNSUPPORTED for a snapshot of a newer release or with a missing protocol, CLUSTER_MISMATCH for a
   *   snapshot of another cluster. The state is then unchanged
   */
  restore(bytes: Buffer): void {
    this.#sections = finish(this.#sectionsOf(JSON.parse(bytes.toString())));
  }

  /** Like `restore`, but the state stays unchanged until the returned function is called. */
  *restoreInSlices(bytes: Buffer): Sliced<() => void> {
    const sections = yield* this.#sectionsOf((yield* parseJsonInSlices(bytes)) as SnapshotHead);
    return () => {
      this.#sections = sections;
    };
  }

  *#sectionsOf(snapshot: SnapshotHead): Sliced<MetadataSections> {
    const { version, clusterId } = snapshot;
    if (version !== VERSION && version !== VERSION_AT_LEVEL_1) {
      throw new QuireError(
        "UNSUPPORTED",
        `the snapshot of the cluster metadata has version ${version}; ` +
          `this broker knows ${VERSION}: upgrade this broker`,
      );
    }
    if (clusterId !== this.founding.clusterId)
      throw new QuireError(
        "CLUSTER_MISMATCH",
        `the snapshot of the metadata is of cluster ${clusterId}, not of ${this.founding.clusterId}`,
      );
    const sections = createSections(this.founding, this.#protocols);
    yield* restoreSections(Object.values<MetadataSection>(sections), snapshot);
    return sections;
  }

  /** Whether the replica set was deleted. Returns false for an unknown set that newer metadata may have created. */
  isDeleted(id: ReplicaSetId): boolean {
    return (
      id !== METADATA_REPLICA_SET &&
      this.#sections.replicaIds.wasAssigned(id) &&
      !this.#sections.topics.hasPartition(id)
    );
  }

  /**
   * Whether a replica of a partition has moved away, or its move was cancelled. It then counts for nothing, and never
   * will again. Returns false for a replica that newer metadata may have created.
   */
  isMovedAway(id: ReplicaSetId, replicaId: ReplicaId): boolean {
    const partition = this.#sections.topics.partitionOf(id)?.partition;
    if (partition === undefined || !this.#sections.replicaIds.wasReplicaAssigned(replicaId)) return false;
    return !everyReplica(partition).some((replica) => replica.replicaId === replicaId);
  }

  /** Returns undefined if the metadata does not contain the replica set. */
  targetOf(id: ReplicaSetId): TargetConfiguration | undefined {
    if (id === METADATA_REPLICA_SET) return this.#metadataTarget();
    const found = this.#sections.topics.partitionOf(id);
    if (found === undefined) return undefined;
    const { replicas, move } = found.partition;
    const { writeQuorum: w, readQuorum: r } = quorumsOf(found.topic, found.partition);
    // A leaving replica that the target names again may have left the configuration. It must catch up before the move
    // can switch back to it.
    const learners =
      move === undefined ? [] : [...move.joining, ...move.leaving.filter(({ nodeId }) => move.target.includes(nodeId))];
    return { voters: replicas, w, r, learners, ...(move?.switchedAt !== undefined && { basis: move.switchedAt }) };
  }

  /**
   * Returns the target configuration of the metadata's own replica set. The chosen brokers are voters, even after their
   * disks were replaced. All other brokers are learners.
   */
  #metadataTarget(): TargetConfiguration {
    const voters: Member[] = [];
    const learners: Member[] = [];
    const { brokers } = this.#sections;
    for (const { nodeId, metadataReplicaId } of brokers.all.values()) {
      (brokers.voters.includes(nodeId) ? voters : learners).push({ replicaId: metadataReplicaId, nodeId });
    }
    const quorum = majority(voters.length);
    return { voters, w: quorum, r: quorum, learners };
  }
}
