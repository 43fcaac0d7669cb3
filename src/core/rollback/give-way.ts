import { METADATA_REPLICA_SET, type ReplicaSetId } from "../../base/ids.ts";
import type { Clock } from "../../base/ports.ts";
import type { MetadataState } from "../cluster/metadata/metadata-state.ts";
import type { LocalReplicaManager } from "../replica/replica-manager.ts";
import { isDamage, type LogSettings } from "../storage/log.ts";
import type { ReplicaRecord, ReplicaStore } from "../storage/replica-store.ts";
import type { SegmentedLogs } from "../storage/segmented-logs.ts";
import type { Verdict } from "./greeting.ts";
import { inGroups } from "./in-groups.ts";
import { type LogOutline, outlineOf } from "./log-outline.ts";
import { type Loss, type LostRecords, lossOf } from "./lost-records.ts";
import type { Stamps } from "./stamps.ts";

export interface GiveWayOptions {
  readonly stamps: Stamps;
  readonly store: Pick<ReplicaStore, "replicas" | "get" | "put">;
  readonly logs: Pick<SegmentedLogs, "open" | "moveTo" | "delete">;
  readonly replicas: () => Pick<LocalReplicaManager, "reopen" | "discard">;
  /** Returns the metadata after the last entry of this broker's log, which a restarted broker has not applied yet. */
  readonly loggedMetadata: () => Promise<MetadataState>;
  /** Keeps a partition's replica closed until `removal` has ended, and then creates it again if it is assigned. */
  readonly recreate: (id: ReplicaSetId, removal: Promise<void>) => Promise<void>;
  readonly lostRecords: LostRecords;
  readonly clock: Clock;
}

/** The replicas of this broker, with the names that they had in the lost metadata. */
interface Suspects {
  readonly runId: number;
  readonly losses: readonly Loss[];
}

const KEY = "suspects";
/** Nothing is appended to a log that is set aside. */
const LAST_SETTINGS: LogSettings = { segmentBytes: 2 ** 30, segmentAgeMs: 0, flush: "batch", flushIntervalMs: 1_000 };

const isMetadata = ({ replicaSetId }: ReplicaRecord): boolean => replicaSetId === METADATA_REPLICA_SET;

/** The steps of a witness that has returned too late. Each can be repeated after a failure or a crash. */
export class GiveWay {
  readonly #options: GiveWayOptions;
  #suspects: Suspects | undefined;
  #held = new Set<ReplicaSetId>();

  constructor(options: GiveWayOptions) {
    this.#options = options;
  }

  async start(): Promise<void> {
    const bytes = await this.#options.store.get(KEY);
    if (bytes !== undefined && bytes.length > 0) this.#adopt(JSON.parse(bytes.toString()) as Suspects);
  }

  /** Whether a replica must stay as it is, because its id may mean another partition in the continued metadata. */
  holds(id: ReplicaSetId): boolean {
    return this.#held.has(id);
  }

  /** Sets aside this broker's logs of the replica sets that have moved on. They are refilled when the links open. */
  async giveUp({ runId, movedOn: ids }: Verdict): Promise<void> {
    const movedOn = new Set(ids);
    const losses = this.#suspects?.runId === runId ? this.#suspects.losses : await this.#nameReplicas();
    await this.#save({ runId, losses });
    const given = losses.filter(({ replicaSetId }) => movedOn.has(replicaSetId));
    const metadata = given.find(isMetadata);
    // The metadata comes first, so that no replica is created again from its lost part.
    if (metadata !== undefined)
      await this.#options.replicas().reopen(METADATA_REPLICA_SET, () => this.#setAside(runId, metadata));
    await this.#discard(runId, given);
    const others = losses.filter(({ replicaSetId }) => !movedOn.has(replicaSetId));
    await this.#save(movedOn.has(METADATA_REPLICA_SET) ? { runId, losses: others } : undefined);
  }

  /** Sets aside the partitions that only the lost metadata had. Call it when the refilled metadata is current. */
  async confirm(metadata: MetadataState): Promise<void> {
    const suspects = this.#suspects;
    if (suspects === undefined) return;
    const isUnknown = ({ replicaSetId, topicId }: Loss): boolean =>
      metadata.sections.topics.partitionOf(replicaSetId)?.topic.topicId !== topicId;
    await this.#discard(suspects.runId, suspects.losses.filter(isUnknown));
    await this.#save(undefined);
  }

  async #nameReplicas(): Promise<Loss[]> {
    const { store, loggedMetadata, clock } = this.#options;
    const metadata = await loggedMetadata();
    return (await store.replicas()).map((record) => lossOf(record, metadata, clock.wallMs()));
  }

  async #save(suspects: Suspects | undefined): Promise<void> {
    await this.#options.store.put(KEY, Buffer.from(suspects === undefined ? "" : JSON.stringify(suspects)));
    this.#adopt(suspects);
  }

  #adopt(suspects: Suspects | undefined): void {
    this.#suspects = suspects;
    this.#held = new Set(suspects?.losses.map(({ replicaSetId }) => replicaSetId));
  }

  /** A replica that is created again with its id has forgotten its votes. */
  async #discard(runId: number, losses: readonly Loss[]): Promise<void> {
    const { stamps, replicas, recreate } = this.#options;
    const partitions = losses.filter((loss) => !isMetadata(loss));
    for (const loss of partitions) stamps.marks.setForgetful(loss, true);
    await stamps.save();
    await inGroups(partitions, (loss) => {
      const removal = replicas().discard(loss.replicaSetId, () => this.#setAside(runId, loss));
      return recreate(loss.replicaSetId, removal);
    });
  }

  /** Moves a closed log to the folder of lost records. A partition's log without records is deleted. */
  async #setAside(runId: number, loss: Loss): Promise<void> {
    const { logs, lostRecords } = this.#options;
    const outline = await this.#outlineOf(loss);
    // The metadata has no records, but the operator must learn that its latest changes may be lost.
    const isWorthKeeping = outline === undefined || isMetadata(loss) || outline.startOffset < outline.endOffset;
    if (isWorthKeeping)
      await lostRecords.add(runId, outline ? { ...loss, outline } : loss, (to) => logs.moveTo(loss, to));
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
}
