import type { Sliced } from "../../../base/scheduler/sliced.ts";
import type { MetadataChange } from "./metadata-change.ts";
import type { MetadataSections } from "./metadata-sections.ts";

export const NO_CHANGE: MetadataChange = { all: false, brokers: false, replicaSets: [], topics: [], groups: [] };

/** The outcome of a command that was not refused. */
export interface Applied<Result = unknown> {
  /** The value that `MetadataLeader.propose` returns. */
  readonly result: Result;
  readonly change: MetadataChange;
}

export interface ApplyContext {
  readonly sections: MetadataSections;
  /**
   * The time at which the leader appended the command, in milliseconds since 1970 by cluster time. Undefined if the
   * command was appended at feature level 1. A time in the command itself is then used instead.
   */
  readonly acceptedTimeMs: number | undefined;
  /** The log index of the command. */
  readonly index: number;
}

/**
 * One kind of cluster metadata, such as topics: its commands, its state and its fields in a snapshot.
 * `metadata-sections.ts` lists all sections.
 *
 * The same commands in the same order must give the same state on every broker. A section therefore uses no clock and
 * no random numbers.
 */
export interface MetadataSection {
  /**
   * The handlers of the section's commands, by kind. A handler applies the command, or throws a `QuireError` and leaves
   * all sections unchanged.
   */
  readonly commands: Readonly<Record<string, (command: never, context: ApplyContext) => Applied>>;
  /**
   * Returns the section's fields of a snapshot. A list that can have many thousands of rows should be `SavedRows`.
   */
  save(): object;
  /** Restores the state from the section's fields of a snapshot. Called at most once, on a new section. */
  restore(snapshot: never): void;
  /** Like `restore`, for a section that can have many thousands of rows. */
  restoreInSlices?(snapshot: never): Sliced<void>;
}

/** The cast is safe, because each section reads only the fields that it has saved. */
export function* restoreSections(
  sections: Iterable<Pick<MetadataSection, "restore" | "restoreInSlices">>,
  snapshot: object,
): Sliced<void> {
  for (const section of sections) {
    if (section.restoreInSlices === undefined) section.restore(snapshot as never);
    else yield* section.restoreInSlices(snapshot as never);
    yield;
  }
}
