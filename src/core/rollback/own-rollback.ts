import { METADATA_REPLICA_SET, type ReplicaSetId } from "../../base/ids.ts";
import type { Clock, Logger } from "../../base/ports.ts";
import type { MetadataMachine } from "../cluster/metadata/metadata-machine.ts";
import { membersOf } from "../consensus/configuration.ts";
import type { LocalReplicaManager } from "../replica/replica-manager.ts";
import type { Replica } from "../replica/replica-ports.ts";
import type { ReplicaRecord, ReplicaStore } from "../storage/replica-store.ts";
import { inGroups } from "./in-groups.ts";
import { type LostRecords, lossOf } from "./lost-records.ts";
import type { Stamps } from "./stamps.ts";
import type { Run } from "./timeline.ts";

export interface OwnRollbackOptions {
  readonly stamps: Stamps;
  readonly store: Pick<ReplicaStore, "replicas">;
  readonly replicas: () => Pick<LocalReplicaManager, "get" | "reopen">;
  readonly metadata: MetadataMachine;
  /** Whether the replica of the metadata has caught up since it was opened. */
  readonly isMetadataCurrent: () => boolean;
  readonly lostRecords: LostRecords;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The steps of a broker whose own disk went back in time. */
export class OwnRollback {
  readonly #options: OwnRollbackOptions;

  constructor(options: OwnRollbackOptions) {
    this.#options = options;
  }

  /** Makes the replicas forgetful, and saves the verdict. No replica may get messages meanwhile. */
  async admit(fork: Run): Promise<void> {
    const { stamps, store, replicas } = this.#options;
    const { marks } = stamps;
    const movedOn: ReplicaSetId[] = [];
    const forgetful: ReplicaRecord[] = [];
    for (const record of await store.replicas()) {
      const replica = replicas().get(record.replicaSetId);
      const isSole = replica !== undefined && !hasOtherMembers(replica);
      const hasMovedOn = !isSole && !marks.isForgetful(record) && marks.wasActiveAfter(record, fork.from);
      if (hasMovedOn) movedOn.push(record.replicaSetId);
      else forgetful.push(record);
    }
    for (const record of forgetful) marks.setForgetful(record, true);
    if (!movedOn.includes(METADATA_REPLICA_SET)) marks.forgetUnknown();
    await inGroups(forgetful, ({ replicaSetId }) => replicas().reopen(replicaSetId));
    stamps.addVerdict({ runId: fork.id, movedOn });
    await stamps.save();
  }

  /** Whether a replica must open as forgetful. A partition's only replica has nobody to ask, and continues. */
  async isForgetful(record: ReplicaRecord): Promise<boolean> {
    const { stamps, isMetadataCurrent } = this.#options;
    if (!stamps.marks.isForgetful(record)) return false;
    // Only current metadata shows that the partition has not gained replicas in the forgotten time.
    if (!isMetadataCurrent() || !this.#isSole(record)) return true;
    await this.#continueAlone(record);
    return false;
  }

  /** Lets the only broker of a cluster continue. Call it when the replica of the metadata is open. */
  async releaseSoleMetadata(): Promise<void> {
    const { stamps, replicas } = this.#options;
    const replica = replicas().get(METADATA_REPLICA_SET);
    if (replica === undefined || !stamps.marks.isForgetful(replica) || hasOtherMembers(replica)) return;
    await this.#continueAlone(replica);
    await replicas().reopen(METADATA_REPLICA_SET);
  }

  /** Call it when the metadata has become current. */
  async releaseSolePartitions(): Promise<void> {
    const { stamps, replicas } = this.#options;
    const sole = [...stamps.marks.forgetful()].filter((record) => this.#isSole(record));
    await inGroups(sole, ({ replicaSetId }) => replicas().reopen(replicaSetId));
  }

  #isSole({ replicaSetId, replicaId }: ReplicaRecord): boolean {
    if (replicaSetId === METADATA_REPLICA_SET) return false;
    const { voters = [], learners = [] } = this.#options.metadata.state.targetOf(replicaSetId) ?? {};
    return voters.length === 1 && learners.length === 0 && voters[0]?.replicaId === replicaId;
  }

  async #continueAlone(record: ReplicaRecord): Promise<void> {
    const { stamps, metadata, lostRecords, clock, logger } = this.#options;
    const loss = lossOf(record, metadata.state, clock.wallMs());
    const { replicaSetId, topic, partition } = loss;
    logger.error(
      { replicaSetId, ...(topic !== "" && { topic, partition }) },
      "the only replica of a log went back in time, and continues without the entries that it may have lost",
    );
    await lostRecords.add(stamps.saved.own.runs.at(-1)?.id ?? 0, loss);
    stamps.marks.setForgetful(record, false);
    stamps.changed();
  }
}

const hasOtherMembers = ({ configuration }: Replica): boolean => membersOf(configuration).length !== 1;
