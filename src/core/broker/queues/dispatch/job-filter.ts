import { QuireError } from "../../../../base/errors.ts";
import { compileFilter, type RecordMatcher } from "../../../../base/filters/compile-filter.ts";
import { filterLimits } from "../../../../base/limits.ts";
import { firstPosition } from "../../formats/first-position.ts";
import { OffsetSet } from "../../formats/offset-set.ts";
import { offeredOffset } from "../ids/offered-offset.ts";
import { type JobBatch, withRecord } from "../leader/job-batch.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import { forEachRange } from "../state/for-each-run.ts";
import type { GroupState } from "../state/group-state.ts";
import type { DispatcherGroup } from "./dispatcher-group.ts";
import { expiresByItself } from "./expires-by-itself.ts";
import type { JobLoader } from "./job-loader.ts";

/**
 * The number of records in a slice, which takes a few milliseconds. The groups and partitions of a broker take turns
 * with these.
 */
const RECORDS_PER_SLICE = 8_192;
/** This part of a slice needs no turn, so that a new job begins as soon as in a group without a filter. */
const PROMPT_PART = 1 / 32;
/** The maximum number of skipped records whose step is not applied yet. */
const SKIPPING_MAX = 65_536;

export interface JobFilterParts {
  readonly partition: LedQueuePartition;
  readonly group: Pick<DispatcherGroup, "info"> & { readonly visits: number };
  readonly state: GroupState;
  readonly loader: Pick<JobLoader, "load" | "take">;
  readonly wake: () => void;
}

/**
 * Applies the filter of a group to the untouched records of one partition, in the order of the log, and finishes those
 * that do not match. It needs neither a worker nor room in the waitlists, and ignores delays. The rest of the
 * dispatcher sees only the records before `end` that it is not skipping. Waitlists, keys, limits and counts therefore
 * never see a skipped record.
 */
export class JobFilter {
  readonly #parts: JobFilterParts;
  /** The `filterVersion` of the group for which `#matcher` is set. */
  #version = -1;
  /**
   * `unknown` if this leader must not decide: its metadata lacks the newest filter, or it cannot compile the filter.
   */
  #matcher: RecordMatcher | "none" | "unknown" = "unknown";
  /** The offset of the next record to examine. */
  #next = 0;
  readonly #skipping = new OffsetSet();
  #isWaitingForTurn = false;
  #isClosed = false;

  constructor(parts: JobFilterParts) {
    this.#parts = parts;
    this.update();
  }

  get version(): number {
    return this.#version;
  }

  /** False if every record is a job. */
  get isActive(): boolean {
    return this.#matcher !== "none";
  }

  /** The offset before which all records are examined. */
  get end(): number {
    const readable = offeredOffset(this.#parts.partition);
    return this.isActive ? Math.min(this.#next, readable) : readable;
  }

  get isBehind(): boolean {
    return this.isActive && this.#next < offeredOffset(this.#parts.partition);
  }

  /** The offset before which every unfinished record of the replicated state is a job; Infinity without a filter. */
  get jobsEnd(): number {
    return Math.min(this.isActive ? this.#next : Number.POSITIVE_INFINITY, this.#skipping.next(0));
  }

  /** Whether the record does not match, and its step is not applied yet. */
  isSkipping(offset: number): boolean {
    return this.#skipping.size > 0 && this.#skipping.has(offset);
  }

  /** Whether an unfinished record is known to be a job. */
  hasPassed(offset: number): boolean {
    return (
      (!this.isActive || offset < this.#next) && this.#parts.state.isUnfinished(offset) && !this.isSkipping(offset)
    );
  }

  /** Examines a record out of turn, and changes nothing. Returns undefined if this leader must not decide. */
  async wouldPass(offset: number): Promise<boolean | undefined> {
    const batch = await this.#parts.partition.batches.load(offset);
    const matcher = this.#matcher;
    if (matcher === "unknown") return undefined;
    return batch !== undefined && (matcher === "none" || this.#matches(matcher, batch, offset, []));
  }

  /**
   * Adopts the filter in the settings of the group. Returns whether it has changed, so that the waitlists must be built
   * again.
   */
  update(): boolean {
    const { group, state, partition, wake } = this.#parts;
    const { id, filterVersion: version = 0 } = group.info;
    if (version === this.#version) return false;
    this.#version = version;
    this.#matcher = version < state.filterVersion ? "unknown" : this.#compile();
    this.#next = version > state.filterVersion ? 0 : state.filteredTo;
    if (version > state.filterVersion)
      partition.writer.add({ kind: "filter", group: id, version, before: 0, offsets: [] }, wake);
    return true;
  }

  advance(): void {
    if (this.isActive && !this.#isWaitingForTurn) this.#examine(PROMPT_PART);
  }

  /**
   * Called every second. Notes the progress over matching records, so that the next leader need not read a backlog
   * again.
   */
  tick(): void {
    const { state, partition } = this.#parts;
    const isUnnoted = typeof this.#matcher === "object" && state.nextUnleased(state.filteredTo) < this.#next;
    if (isUnnoted && this.#skipping.size === 0 && !partition.writer.isStalled) this.#propose([]);
  }

  close(): void {
    this.#isClosed = true;
  }

  #compile(): RecordMatcher | "none" | "unknown" {
    const { group, partition } = this.#parts;
    const { topic, name, settings } = group.info;
    try {
      return settings.filter === undefined ? "none" : compileFilter(settings.filter);
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
      // Another version of Node may have checked the filter, with other letters of Unicode.
      partition.services.logger.warn(
        { topic, group: name, why: thrown.message },
        "cannot apply the filter of a queue group, whose new jobs wait; change it",
      );
      return "unknown";
    }
  }

  /**
   * A mirror may copy records before it copies a change of the filter. A copy therefore follows its source until it has
   * workers of its own.
   */
  get #mayDecide(): boolean {
    const { group, partition } = this.#parts;
    return group.visits > 0 || expiresByItself(partition.replica, group.info.settings);
  }

  /** Examines records for this part of a slice. */
  #examine(part: number): void {
    const { partition, state, loader } = this.#parts;
    const matcher = this.#matcher;
    const loaded = loader.take("filter");
    if (typeof matcher !== "object" || this.#skipping.size >= SKIPPING_MAX || !this.#mayDecide) return;
    const end = offeredOffset(partition);
    const stepsMax = matcher.steps + part * filterLimits.stepsPerTurn;
    const bounds: number[] = [];
    let offset = state.nextUnfinished(this.#next);
    for (let left = part * RECORDS_PER_SLICE; offset < end; offset = state.nextUnfinished(offset + 1)) {
      if (left-- <= 0 || matcher.steps >= stepsMax) {
        this.#awaitTurn();
        break;
      }
      if (!state.isUntouched(offset) || this.isSkipping(offset)) continue;
      const batch = withRecord(loaded, offset) ?? partition.batches.find(offset);
      if (batch === undefined) {
        loader.load(offset, "filter");
        break;
      }
      if (this.#matches(matcher, batch, offset, bounds)) continue;
      if (bounds.at(-1) === offset) bounds[bounds.length - 1] = offset + 1;
      else bounds.push(offset, offset + 1);
    }
    this.#next = Math.max(this.#next, Math.min(offset, end));
    if (bounds.length > 0) this.#propose(bounds);
  }

  /**
   * An unreadable record counts as a job, so that it becomes a dead letter instead of disappearing. `bounds` are the
   * ranges that this slice skips.
   */
  #matches(matcher: RecordMatcher, batch: JobBatch, offset: number, bounds: readonly number[]): boolean {
    const position = batch.positionOf(offset);
    if (batch.problem(position) !== undefined) return true;
    if (
      batch
        .job(position)
        ?.rivals?.some(
          (rival) => this.#parts.state.isUnfinished(rival) && !this.isSkipping(rival) && !isWithin(bounds, rival),
        )
    )
      return false;
    const record = batch.slice(position, position);
    const cursor = this.#parts.partition.services.records.cursor(record);
    cursor.next();
    return matcher.matches(record, cursor.end - cursor.bytes, cursor.end);
  }

  #awaitTurn(): void {
    const { partition, wake } = this.#parts;
    this.#isWaitingForTurn = true;
    void partition.services.background.turn().then(() => {
      this.#isWaitingForTurn = false;
      if (this.#isClosed) return;
      this.#examine(1);
      wake();
    });
  }

  /** No job waits for the step, so it lingers and shares an entry with others. */
  #propose(bounds: readonly number[]): void {
    const { partition, group, wake } = this.#parts;
    forEachRange(bounds, (from, to) => this.#skipping.add(from, to));
    partition.writer.addLater(
      { kind: "filter", group: group.info.id, version: this.#version, before: this.#next, offsets: bounds },
      () => {
        forEachRange(bounds, (from, to) => this.#skipping.delete(from, to));
        wake();
      },
    );
  }
}

const isWithin = (bounds: readonly number[], offset: number): boolean =>
  firstPosition(bounds.length, (at) => (bounds[at] as number) > offset) % 2 === 1;
