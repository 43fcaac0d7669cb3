import { EntryKind } from "../../../../base/records/entry-kind.ts";
import type { Frame } from "../../../../base/records/frame.ts";
import { CopyState } from "../../copies/state/copy-state.ts";
import { corruptEntry, readEntrySteps } from "../../formats/corrupt-entry.ts";
import { checkVersion } from "../../formats/job-index.ts";
import type { ModuleState, ModuleStates, PartitionModule } from "../../partition/partition-module.ts";
import { AbortedOffsets } from "../../transactions/participant/aborted-offsets.ts";
import { generationOf, type StoredPart } from "./stored-part.ts";

/**
 * An entry of kind `tierSteps` is a version byte and a list of these as JSON. A step with another `version` than the
 * state has no effect.
 */
export type TierStep =
  /** Replaces `count` parts from the position `at`. This adds and drops objects, and makes and opens pages. */
  | {
      readonly kind: "splice";
      readonly version: number;
      readonly at: number;
      readonly count: number;
      readonly parts: readonly StoredPart[];
    }
  | { readonly kind: "forget-aborts"; readonly version: number; readonly index: number; readonly offset: number }
  | ({ readonly kind: "published" } & Published)
  | { readonly kind: "damaged"; readonly version: number; readonly parts: readonly StoredPart[] };

/** The newest manifest in the store, and the state that it shows. */
export interface Published {
  readonly name: string;
  readonly version: number;
  readonly logStartOffset: number;
  readonly topicVersion: number;
  /** `CancelledJobs.changes`, unless it is 0. */
  readonly cancellations?: number | undefined;
}

const VERSION = 1;

export const encodeTierStep = (step: TierStep): Buffer =>
  Buffer.from(String.fromCharCode(VERSION) + JSON.stringify([step]));

/** What the store has of one partition. */
export class TierState implements ModuleState {
  /** Counts the changes of `parts`. */
  version = 0;
  /** In log order. Replaced by each change. */
  parts: readonly StoredPart[] = [];
  published: Published | undefined = undefined;
  /** The parts that were found damaged. Each replica that has their entries uploads them again. */
  damaged: readonly StoredPart[] = [];
  /**
   * By generation of the store's claim, the last log index that the parts of this log have reached. Objects beyond it
   * belong to a lost log.
   */
  lineage: Readonly<Record<number, number>> = {};
  /** The entries through this log index came from the store. Their producer ids may have been given out again. */
  attachedThrough = 0;
  /**
   * The offset after those entries, and the cluster that wrote the last of them. Absent if release 0.3.0 has attached
   * them.
   */
  attached: { readonly endOffset: number; readonly clusterId: string } | undefined = undefined;
  /**
   * Through this entry and before this offset, only the objects know which transactions were aborted. The state forgets
   * old aborts, which would otherwise grow with the history. These entries are therefore read only from the store.
   */
  forgottenAborts: { readonly index: number; readonly offset: number } | undefined = undefined;
  readonly #states: ModuleStates | undefined;

  constructor(states?: ModuleStates) {
    this.#states = states;
  }

  get isEmpty(): boolean {
    return this.version === 0 && this.published === undefined;
  }

  storedThrough(): number {
    return this.parts.at(-1)?.last ?? 0;
  }

  apply({ body }: Frame): void {
    checkVersion("an entry of tiered storage", body[0] ?? 0, VERSION);
    for (const step of readEntrySteps(body) as TierStep[]) if (step.version === this.version) this.#applyStep(step);
  }

  encode(): Buffer {
    return Buffer.from(JSON.stringify(this));
  }

  decode(content: Buffer): void {
    Object.assign(this, new TierState(), JSON.parse(content.toString()));
  }

  clear(): void {
    Object.assign(this, new TierState());
  }

  /** The gaps of a copy stay, because they also say which groups skip a hidden batch. */
  #forgetAborts({ index, offset }: Extract<TierStep, { kind: "forget-aborts" }>): void {
    this.forgottenAborts = { index, offset };
    const from = this.#states?.find(CopyState)?.copiedEnd ?? 0;
    if (from < offset) this.#states?.find(AbortedOffsets)?.offsets.delete(from, offset);
  }

  #applyStep(step: TierStep): void {
    if (step.kind === "published") this.published = step;
    else if (step.kind === "forget-aborts") this.#forgetAborts(step);
    else if (!Array.isArray(step.parts) || !step.parts.every((part) => Number.isSafeInteger(part?.last)))
      throw corruptEntry("its objects are malformed");
    else if (step.kind === "damaged") this.damaged = step.parts;
    else {
      this.parts = this.parts.toSpliced(step.at, step.count, ...step.parts);
      this.version += 1;
      for (const { name, last } of step.parts) {
        const generation = generationOf(name);
        if (last > (this.lineage[generation] ?? 0)) this.lineage = { ...this.lineage, [generation]: last };
      }
    }
    // Dropped parts and opened pages are deleted, so no check would ever find them intact.
    const { first = Number.POSITIVE_INFINITY, level = 0 } = this.parts[0] ?? {};
    this.damaged = this.damaged.filter((part) => part.first > first || (part.first === first && part.level <= level));
  }
}

export const tiersModule: PartitionModule = {
  name: "tiers",
  entryKinds: [EntryKind.tierSteps],
  section: { tag: 22, version: 1 },
  stateClass: TierState,
};
