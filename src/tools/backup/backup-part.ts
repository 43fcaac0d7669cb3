import type { BackupCalls } from "../../client/backup/backup-calls.ts";
import type { Quire } from "../../client/index.ts";
import type { NamedRoute } from "../state-kinds/authored-routes.ts";
import type { StateKind } from "../state-kinds/state-kind.ts";
import type { CapturedTopic } from "./capture.ts";
import type { Destination } from "./destination.ts";
import { halfFilesOf, type Manifest, type SavedFile } from "./manifest.ts";
import type { CopyRun } from "./partition-copy.ts";
import type { AuthorsPlan } from "./plan-authors.ts";
import type { PlannedTopic, RestoreChoices } from "./restore-plan.ts";
import type { RestorePoint } from "./restore-point.ts";

export interface BackupPart {
  readonly field: PartField;
  /** Progress must be captured before the offsets, so that the backup contains all records to which it refers. */
  readonly phase: "before-offsets" | "after-offsets";
  /** Returns undefined if there is nothing to save. @param topics empty before the offsets */
  capture(run: PartRun, topics: readonly CapturedTopic[]): Promise<CapturedPart | undefined>;
  /** For `quire backup create` and `quire backup list`. */
  summary?(manifest: Manifest): PartReport | undefined;
  /** Changes nothing. @throws QuireError if the restore must not begin */
  plan(target: RestoreTarget): Promise<PlannedPart>;
}

export interface PartRun extends CopyRun {
  readonly quire: Quire;
  readonly calls: BackupCalls;
  /** False for a backup of chosen topics. */
  readonly isWhole: boolean;
  isWanted(topic: string): boolean;
}

export interface CapturedPart {
  addTo(manifest: Manifest): Manifest;
  /**
   * Called after the offsets are captured. Names what has changed since, such as "the MQTT mappings"; the whole capture
   * is then repeated.
   */
  changedSince?(): Promise<string | undefined>;
  readonly warnings?: readonly string[];
}

export interface PartReport {
  /** Printed by `--json`, under the part's field. */
  readonly facts: object;
  readonly lines: readonly string[];
  readonly warnings?: readonly string[];
}

export interface RestoreTarget {
  readonly quire: Quire;
  readonly destination: Destination;
  readonly point: RestorePoint;
  readonly choices: RestoreChoices;
  readonly topics: readonly PlannedTopic[];
  /** @throws QuireError BACKUP_DAMAGED if the file is missing or has another size */
  checkFile(key: string, file: SavedFile): void;
}

/**
 * The stages of a restore in which parts run. They follow the records and offsets, in this order, and precede the
 * schedules and the end of the pauses.
 *
 * - `progress`: the part continues at offsets.
 * - `routes`: the part moves records in the name of authors, who exist by then.
 * - `writes`: the part lets clients add records, which ends the copy.
 */
export type RestoreStage = "progress" | "routes" | "writes";

export interface PlannedPart {
  /** Names the saved state that the plan does not restore. */
  readonly leftOut: readonly string[];
  readonly report?: PartReport;
  readonly routes?: readonly NamedRoute[];
  /** The queue groups that stay paused after the restore. */
  readonly paused?: readonly { readonly topic: string; readonly group?: string | undefined }[];
  /** Called with the ids of the half messages that the attached records of a partition have committed. */
  committedInStore?(topic: PlannedTopic, partition: number, ids: readonly string[]): Promise<void>;
  /** Absent if there is nothing to restore. `run` can be repeated, and returns warnings. */
  readonly restore?: {
    readonly stage: RestoreStage;
    run(signal: AbortSignal, authors: AuthorsPlan | undefined): Promise<readonly string[] | undefined>;
  };
}

/** The parts belong to the format, so a build without a protocol still knows that a backup has its part. */
const FORMAT_PARTS = {
  amqp: { protocol: "AMQP", title: "AMQP's virtual hosts, policies, exchanges, queues and bindings" },
  halfMessages: { protocol: "RocketMQ", title: "half messages" },
  mqtt: { protocol: "MQTT", title: "MQTT's mappings, retained messages and sessions" },
};

/** The field of the manifest, or of its partitions, that holds a part. */
export type PartField = keyof typeof FORMAT_PARTS;

export const partsOf = (kinds: readonly StateKind[]): BackupPart[] => kinds.flatMap(({ backup }) => backup.part ?? []);

/** Returns the parts that the backup has, and that none of the kinds can restore. */
export function missingParts({ manifests: { earlier, later }, topics }: RestorePoint, kinds: readonly StateKind[]) {
  const isSaved = (field: PartField): boolean =>
    field === "halfMessages"
      ? topics.flatMap(halfFilesOf).length > 0
      : (earlier?.[field] ?? later?.[field]) !== undefined;
  const fields = (Object.keys(FORMAT_PARTS) as PartField[]).filter(
    (field) => isSaved(field) && !partsOf(kinds).some((part) => part.field === field),
  );
  return fields.map((field) => ({ field, ...FORMAT_PARTS[field] }));
}
