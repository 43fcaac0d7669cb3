import { METADATA_REPLICA_SET, type ReplicaSetId } from "../../base/ids.js";
import type { Clock, Logger } from "../../base/ports.js";
import type { MetadataMachine } from "../cluster/metadata/metadata-machine.js";
import { membersOf } from "../consensus/configuration.js";
import type { LocalReplicaManager } from "../replica/replica-manager.js";
import type { Replica } from "../replica/replica-ports.js";
import { isDamage, type LogSettings } from "../storage/log.js";
import type { ReplicaRecord, ReplicaStore } from "../storage/replica-store.js";
import type { SegmentedLogs } from "../storage/segmented-logs.js";
import type { Verdict } from "./greeting.js";
import { type LogOutline, outlineOf } from "./log-outline.js";
import type { Loss, LostRecords } from "./lost-records.js";
import type { Stamps } from "./stamps.js";
import type { Run } from "./timeline.js";

export interface RollbackRepairOptions {
  readonly stamps: Stamps;
  readonly store: Pick<ReplicaStore, "replicas">;
  readonly logs: Pick<SegmentedLogs, "open" | "moveTo" | "delete">;
  readonly replicas: () => Pick<LocalReplicaManager, "get" | "reopen" | "discard">;
  readonly metadata: MetadataMachine;
  /** Keeps a partition's replica closed until `removal` has ended, and then creates it again if it is assigned. */
  readonly recreate: (id: ReplicaSetId, removal: Promise<void>) => Promise<void>;
  readonly lostRecords: LostRecords;
  readonly clock: Clock;
  readonly logger: Logger;
}

const AT_ONCE = 16;
/** Nothing is appended to a log that is set aside. */
const LAST_SETTINGS: LogSettings = { segmentBytes: 2 ** 30, segmentAgeMs: 0, flush: "batch", flushIntervalMs: 1_000 };

/** Changes the replicas of a running broker after a rollback of its own disk, or of another one. */
export class RollbackRepair {
  readonly #options: RollbackRepairOptions;
  /** The replica of the metadata that has caught up. */
  #currentMetadata: Replica | undefined;

  constructor(options: RollbackRepairOptions) {
    this.#options = options;
  }

  /** Must be called at each change of a replica. Cheap. */
  changed(replica: Replica): void {
    const { stamps, metadata, logger } = this.#options;
    if (stamps.marks.changed(replica, stamps.nextCount)) stamps.changed();
    if (replica.replicaSetId !== METADATA_REPLICA_SET || !replica.current) return;
    const { nextReplicaId, nextReplicaSetId } = metadata.state.sections.replicaIds.save();
    stamps.nextSetId = nextReplicaSetId;
    if (replica === this.#currentMetadata) return;
    this.#currentMetadata = replica;
    stamps.marks.limitUnknown(nextReplicaId);
    this.#releaseSolePartitions().catch((error: unknown) =>
      logger.error({ error }, "could not resume the partitions that have no other replica; restart this broker"),
    );
  }

  /** Whether a replica must open as forgetful. A partition's only replica has nobody to ask, and continues. */
  async isForgetful(record: ReplicaRecord): Promise<boolean> {
    const { stamps, replicas } = this.#options;
    if (!stamps.marks.isForgetful(record)) return false;
    // Only current metadata shows that the partition has not gained replicas in the forgotten time.
    const isCurrent =
      this.#currentMetadata !== undefined && this.#currentMetadata === replicas().get(METADATA_REPLICA_SET);
    if (!isCurrent || !this.#isSole(record)) return true;
    await this.#continueAlone(record);
    return false;
  }

  /** Lets the only broker of a cluster continue after a rollback. Call it when the metadata's replica is open. */
  async releaseSoleMetadata(): Promise<void> {
    const { stamps, replicas } = this.#options;
    const replica = replicas().get(METADATA_REPLICA_SET);
    if (replica === undefined || !stamps.marks.isForgetful(replica) || hasOtherMembers(replica)) return;
    await this.#continueAlone(replica);
    await replicas().reopen(METADATA_REPLICA_SET);
  }

  /** See `WitnessesOptions.admitRollback`. No replica may get messages meanwhile. */
  async admitRollback(fork: Run, seenCount: number): Promise<void> {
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
    stamps.addVerdict({ runId: fork.id, movedOn }, seenCount);
    await stamps.save();
  }

  /**
   * See `WitnessesOptions.giveWay`. If the metadata has moved on, the partitions that were created after the fork are
   * lost too, and their ids may be in use again.
   */
  async giveWay(fork: Run, verdict: Verdict): Promise<void> {
    const { stamps, store, replicas, recreate } = this.#options;
    const movedOn = new Set(verdict.movedOn);
    const lostFrom = movedOn.has(METADATA_REPLICA_SET) ? fork.nextSetId : Number.POSITIVE_INFINITY;
    const records = (await store.replicas()).filter(({ replicaSetId: id }) => movedOn.has(id) || id >= lostFrom);
    // The names come from the metadata that is about to be replaced.
    const losses = records.map((record) => this.#lossOf(record));
    const isMetadata = ({ replicaSetId }: ReplicaRecord): boolean => replicaSetId === METADATA_REPLICA_SET;
    for (const record of records) if (!isMetadata(record)) stamps.marks.setForgetful(record, true);
    await stamps.save();
    // The metadata comes first, so that no replica is created again from its lost part.
    for (const loss of losses.filter(isMetadata))
      await replicas().reopen(METADATA_REPLICA_SET, () => this.#setAside(fork, loss));
    await inGroups(
      losses.filter((loss) => !isMetadata(loss)),
      (loss) =>
        recreate(
          loss.replicaSetId,
          replicas().discard(loss.replicaSetId, () => this.#setAside(fork, loss)),
        ),
    );
  }

  /** Moves a closed log to the folder of lost records. A partition's log without records is deleted. */
  async #setAside(fork: Run, loss: Loss): Promise<void> {
    const { logs, lostRecords } = this.#options;
    const outline = await this.#outlineOf(loss);
    // The metadata has no records, but the operator must learn that its latest changes may be lost.
    const isWorthKeeping = loss.replicaSetId === METADATA_REPLICA_SET || outline?.startOffset !== outline?.endOffset;
    if (isWorthKeeping || outline === undefined)
      await lostRecords.add(fork.id, outline ? { ...loss, outline } : loss, (to) => logs.moveTo(loss, to));
    await logs.delete(loss);
  }

  /** Opening a log also moves its entries from the journal to its own files. Undefined if the log is damaged. */
  async #outlineOf(record: ReplicaRecord): Promise<LogOutline | undefined> {
    const ignore = (): void => undefined;
    try {
      const log = await this.#options.logs.open(record, LAST_SETTINGS, { onSynced: ignore, onFailed: ignore });
      return await outlineOf(log).finally(() => log.close());
    } catch (error) {
      if (isDamage(error)) return undefined;
      throw error;
    }
  }

  async #releaseSolePartitions(): Promise<void> {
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
    const { stamps, lostRecords, logger } = this.#options;
    const loss = this.#lossOf(record);
    const { replicaSetId, topic, partition } = loss;
    logger.error(
      { replicaSetId, ...(topic !== "" && { topic, partition }) },
      "the only replica of a log went back in time, and continues without the entries that it may have lost",
    );
    await lostRecords.add(stamps.saved.own.runs.at(-1)?.id ?? 0, loss);
    stamps.marks.setForgetful(record, false);
    stamps.changed();
  }

  #lossOf({ replicaSetId, replicaId }: ReplicaRecord): Loss {
    const { metadata, clock } = this.#options;
    const found = metadata.state.sections.topics.partitionOf(replicaSetId);
    const topic = found?.topic.name ?? "";
    return { replicaSetId, replicaId, topic, partition: found?.partition.partition ?? 0, noticedMs: clock.wallMs() };
  }
}

const hasOtherMembers = ({ configuration }: Replica): boolean => membersOf(configuration).length !== 1;

async function inGroups<T>(items: readonly T[], run: (item: T) => Promise<void>): Promise<void> {
  for (let at = 0; at < items.length; at += AT_ONCE) await Promise.all(items.slice(at, at + AT_ONCE).map(run));
}
