/**
 * Declares a kind of stored state, and what a backup, a mirror and an export do with it. `installed/state-kinds.ts`
 * lists all kinds.
 */
import type { QueueDescription, Quire, TopicDescription } from "../../client/index.ts";
import type { BackupPart } from "../backup/backup-part.ts";
import type { Manifest } from "../backup/manifest.ts";
import type { RestoreChoices, RestorePlan } from "../backup/restore-plan.ts";
import type { TopicPoint } from "../backup/restore-point.ts";
import type { Section } from "../cluster-file/sections/section.ts";
import type { TopicChoice } from "../mirror/topic-choice.ts";
import type { NamedRoute } from "./authored-routes.ts";

export interface StateKind {
  /** A plural noun. If a search fails, the command prints "any NAME, which could not be listed". */
  readonly name: string;
  /** The first cell of its row in the manual. Default: the name. */
  readonly title?: string;
  /**
   * The partition modules, and the fields of a metadata snapshot, that hold the state. A test requires a kind for each
   * of them.
   */
  readonly storedIn: { readonly modules?: readonly string[]; readonly fields?: readonly string[] };
  /**
   * Set for state that every busy cluster has. Only the first backup of a destination, a full one, and the start of a
   * mirror name it.
   */
  readonly isUsual?: true;
  readonly backup: Handling<BackupView> & InBackup;
  readonly mirror:
    | (Handling<MirrorView> & Partial<InMirror>)
    | ({ readonly omitted: string; readonly find?: never } & InMirror);
  readonly definition: Handling<ExportView> & InDefinition;
}

/** Returns texts for people that name the state which the cluster has and the copy lacks. Empty if there is none. */
type Search<View> = (view: View) => readonly string[] | Promise<readonly string[]>;

/**
 * `copied` and `omitted` are the remark that follows "yes" or "no" in the manual, and may be empty. Omitted state needs
 * a search, or the reason why it has none.
 */
type Handling<View> =
  | { readonly copied: string; readonly find?: Search<View> }
  | { readonly omitted: string; readonly find: Search<View> }
  | { readonly omitted: string; readonly find?: never; readonly notNamedBecause: string };

interface InBackup {
  /** Absent for the state that the engine captures together with the records. */
  readonly part?: BackupPart;
  /** Names the saved state that the options of a restore exclude. */
  readonly notChosen?: (view: RestoreView) => readonly string[];
  /** Names the saved state that a restore skips, because the cluster has its own. */
  readonly kept?: Search<RestoreView>;
}

interface InMirror {
  /** Returns a function that says what the copy of a topic lacks. */
  topicNotices(source: Quire): Promise<(topic: TopicDescription) => string | undefined>;
}

interface InDefinition {
  /** The lists of a cluster file. Kinds with a lower `position` come first in the file, and are created first. */
  readonly file?: { readonly position: number; readonly sections: readonly Section[] };
  /** Lists the exported routes that have authors. */
  readonly routes?: (quire: Quire) => Promise<readonly NamedRoute[]>;
}

export interface BackupView {
  readonly quire: Quire;
  readonly manifest: Manifest;
  /** Returns the queue groups of the saved topics. */
  queues(): Promise<readonly QueueDescription[]>;
}

export interface RestoreView {
  readonly quire: Quire;
  readonly plan: RestorePlan;
  readonly choices: RestoreChoices;
  /** The chosen topics, with everything that the backup has of them. */
  readonly saved: readonly TopicPoint[];
}

export interface MirrorView extends Pick<TopicChoice, "hasTopic" | "hasGroup"> {
  readonly source: Quire;
  readonly target: Quire;
  /** Returns the chosen queue groups of the source. */
  queues(): Promise<readonly QueueDescription[]>;
}

export interface ExportView {
  readonly quire: Quire;
  /** Returns the exported routes of all kinds. */
  routes(): Promise<readonly NamedRoute[]>;
}

/** The option with which a command passes the kinds to an engine. */
export interface WithStateKinds {
  readonly stateKinds: readonly StateKind[];
}
