import { METADATA_REPLICA_SET, type ReplicaSetId } from "../../base/ids.ts";
import type { Clock, Logger, Timer } from "../../base/ports.ts";
import type { MetadataState } from "../cluster/metadata/metadata-state.ts";
import type { LossReport } from "../links/broker-report.ts";
import type { Replica } from "../replica/replica-ports.ts";
import { decodeCheckedJson, encodeCheckedJson } from "../storage/checked-json.ts";
import { type Files, makeLastingPath, replaceFile } from "../storage/files.ts";
import { logKeyOf, type ReplicaRecord } from "../storage/replica-store.ts";
import { firstLostOffset, type LogOutline } from "./log-outline.ts";

export const LOST_RECORDS_FOLDER = "lost-records";
export const ABOUT_LOSS = "about";

/** The content of the file `about`, beside a log that was set aside. */
export interface Loss extends ReplicaRecord {
  /** Empty for the cluster metadata, and if the topic is unknown. */
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly noticedMs: number;
  /** Absent if no log was set aside, because the only replica of the partition went back in time. */
  readonly outline?: LogOutline;
  /** The first lost offset. Absent until the partition's present log was compared with the outline. */
  readonly fromOffset?: number;
}

export function lossOf({ replicaSetId, replicaId }: ReplicaRecord, metadata: MetadataState, noticedMs: number): Loss {
  const found = metadata.sections.topics.partitionOf(replicaSetId);
  const { name: topic = "", topicId = "" } = found?.topic ?? {};
  return { replicaSetId, replicaId, topic, topicId, partition: found?.partition.partition ?? 0, noticedMs };
}

export interface LostRecordsOptions {
  readonly files: Files;
  readonly dataFolder: string;
  readonly replicaOf: (id: ReplicaSetId) => Replica | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

const REPORTS_MAX = 1_000;
const REVIEW_INTERVAL_MS = 1_000;

/**
 * The folders with the records that a rollback has taken from the cluster. A loss is reported until the operator
 * deletes its folder.
 */
export class LostRecords {
  readonly #options: LostRecordsOptions;
  readonly #folder: string;
  /** By the name of their folder. */
  readonly #losses = new Map<string, Loss>();
  #timer: Timer | undefined;
  #reviewing: Promise<void> = Promise.resolve();
  #isStopped = false;

  constructor(options: LostRecordsOptions) {
    this.#options = options;
    this.#folder = `${options.dataFolder}/${LOST_RECORDS_FOLDER}`;
  }

  async start(): Promise<void> {
    const { files } = this.#options;
    for (const name of [...((await files.list(this.#folder)) ?? [])].sort()) {
      const loss = await readLoss(files, `${this.#folder}/${name}`);
      if (loss !== undefined) this.#losses.set(name, loss);
    }
    this.#reviewLater();
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    return this.#reviewing;
  }

  /** The first losses. The others follow when the operator has deleted these. */
  get reports(): LossReport[] {
    return [...this.#losses].slice(0, REPORTS_MAX).map(([name, loss]) => reportOf(`${this.#folder}/${name}`, loss));
  }

  /**
   * Creates the folder of a loss. Repeatable: a second call for the same replica and rollback keeps the first folder.
   *
   * @param moveLog moves the replica's log to this path
   */
  async add(runId: number, loss: Loss, moveLog?: (to: string) => Promise<void>): Promise<void> {
    const { files } = this.#options;
    const name = `${logKeyOf(loss)}-${runId}`;
    const folder = `${this.#folder}/${name}`;
    const log = `${folder}/${logKeyOf(loss)}`;
    if ((await files.list(log)) !== undefined) return;
    await makeLastingPath(files, folder);
    await replaceFile(files, folder, ABOUT_LOSS, encodeCheckedJson(loss));
    await moveLog?.(log);
    await files.syncFolder(folder);
    this.#losses.set(name, loss);
    this.#reviewLater();
  }

  #reviewLater(): void {
    if (this.#losses.size === 0 || this.#isStopped) return;
    this.#timer ??= this.#options.clock.after(REVIEW_INTERVAL_MS, () => {
      this.#reviewing = this.#review()
        // The disk has its own report, and the next review tries again.
        .catch(() => undefined)
        .then(() => {
          this.#timer = undefined;
          this.#reviewLater();
        });
    });
  }

  async #review(): Promise<void> {
    const known = [...this.#losses];
    const names = new Set(await this.#options.files.list(this.#folder));
    for (const [name, loss] of known) {
      if (!names.has(name)) this.#losses.delete(name);
      else if (isUncompared(loss) && !this.#isStopped) await this.#compare(name, loss).catch(() => undefined);
    }
  }

  /** Finds the first lost offset once the replica is refilled. Deletes a log of which nothing is lost. */
  async #compare(name: string, loss: Loss): Promise<void> {
    const { files, replicaOf, logger } = this.#options;
    const { outline, replicaSetId } = loss;
    const replica = replicaOf(replicaSetId);
    if (outline === undefined || replica?.current !== true) return;
    const fromOffset = await firstLostOffset(outline, replica.log);
    if (fromOffset === undefined) return;
    const folder = `${this.#folder}/${name}`;
    if (fromOffset >= outline.endOffset) {
      await files.removeFolder(folder);
      return void this.#losses.delete(name);
    }
    const compared = { ...loss, fromOffset: Math.max(fromOffset, outline.startOffset) };
    await replaceFile(files, folder, ABOUT_LOSS, encodeCheckedJson(compared));
    this.#losses.set(name, compared);
    logger.error(
      reportOf(folder, compared),
      "the cluster has lost records that may have been acknowledged; this broker keeps them in a folder",
    );
  }
}

/** Returns the loss in one of the folders of `lost-records`; undefined if it has no readable file `about`. */
export async function readLoss(files: Files, folder: string): Promise<Loss | undefined> {
  const bytes = await files.readAll(`${folder}/${ABOUT_LOSS}`).catch(() => undefined);
  return bytes && (decodeCheckedJson(bytes) as Loss | undefined);
}

const isUncompared = ({ outline, fromOffset, replicaSetId }: Loss): boolean =>
  outline !== undefined && fromOffset === undefined && replicaSetId !== METADATA_REPLICA_SET;

const reportOf = (folder: string, { topic, partition, outline, fromOffset, noticedMs }: Loss): LossReport => ({
  topic,
  partition,
  fromOffset: fromOffset ?? outline?.startOffset ?? 0,
  endOffset: outline?.endOffset ?? 0,
  isCertain: fromOffset !== undefined,
  folder,
  noticedMs,
});
