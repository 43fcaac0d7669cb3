import { QuireError } from "../../../../base/errors.ts";
import { IdMode, type OriginalPlace } from "../../../../base/queues/job-options.ts";
import type { TransactionId } from "../../../../base/transaction-id.ts";
import type { IndexedJob } from "../../formats/job-index.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import type { GroupState } from "../state/group-state.ts";
import type { KnownJobId } from "../state/job-ids.ts";
import { NAMESAKES_MAX, namesakesOf, replacesAtCommit, uncommittedOwner } from "./current-job.ts";
import { NO_GROUP } from "./inherited-ids.ts";
import type { InheritedJobs } from "./inherited-jobs.ts";
import type { Places } from "./places.ts";

/** A transaction that has been open for this time may be part of a deadlock. */
const DEADLOCK_MS = 20;
const RIVALS_MAX = 16;

/** The dispatchers of a partition, by the id of their group. */
export type IdGroups = ReadonlyMap<
  number,
  {
    readonly filter: {
      readonly isActive: boolean;
      hasPassed(offset: number): boolean;
      isSkipping(offset: number): boolean;
    };
    readonly leases: { readonly granting: { has(offset: number): boolean } };
  }
>;

/** An earlier record with the id of a new one. */
interface Namesake extends Pick<IndexedJob, "expiresMs" | "skippedBy"> {
  readonly offset: number;
}

/** A record with an id that is no duplicate, and is not applied yet. */
export interface PlacedId extends Namesake, KnownJobId {
  readonly jobId: string;
  readonly position: number;
  /** Only a guess until the batch has its place in the log. */
  offset: number;
  /** Whether the batch waits for others, to share an entry with them. */
  isWaiting: boolean;
  readonly owner: TransactionId | undefined;
  readonly replaces: readonly number[] | undefined;
  readonly replacesInherited: Places | undefined;
  /** The record before it, if that was not applied either. */
  previous: PlacedId | undefined;
  isApplied: boolean;
}

type PlacedIds = Pick<ReadonlyMap<string, PlacedId>, "get">;

/** The jobs with an id in one group. */
interface Hold {
  readonly group: number;
  readonly holder: number | undefined;
  /** Without a holder, the records that would be one if they passed the filter. */
  readonly unfiltered: readonly number[];
}

/**
 * `originalOffset` or `inheritedOriginal` is set if no group runs the record. If `original` is set too, the offset may
 * still change with it.
 */
export type IdVerdict = Pick<IndexedJob, "replaces" | "skippedBy" | "rivals" | "replacesInherited"> & {
  readonly inheritedOriginal?: OriginalPlace | undefined;
  readonly originalOffset?: number | undefined;
  readonly original?: PlacedId | undefined;
};

const NEW: IdVerdict = {};
const unlessEmpty = (values: readonly number[]): readonly number[] | undefined =>
  values.length > 0 ? values : undefined;

/** Whether a record that is not applied yet replaces the jobs of ancestors. */
function isReplacing(newest: PlacedId | undefined): boolean {
  let each = newest;
  for (let left = NAMESAKES_MAX; each !== undefined && left > 0; left--, each = each.previous)
    if (each.replacesInherited !== undefined) return true;
  return false;
}

/**
 * Decides what the job ids of one new batch do. Changes nothing, because the batch may still be refused.
 *
 * A replacement ignores filters: the id names one job of the topic, and its last version may belong to another group. A
 * replaced job counts as cancelled, so programs meet no new kind of event or total.
 */
export class BatchIds {
  readonly added: PlacedId[] = [];
  /** The offsets of the jobs that the batch recalls. */
  readonly recalled: number[] = [];
  readonly #partition: LedQueuePartition;
  readonly #groups: IdGroups;
  readonly #placedIds: PlacedIds;
  readonly #owner: TransactionId | undefined;
  readonly #nowMs: number;
  readonly #newest = new Map<string, PlacedId>();
  #applied: Map<string, Namesake[]> | undefined;
  /** By group, the jobs whose success is not applied yet. */
  #succeeded: Map<number, Set<number>> | undefined;

  constructor(partition: LedQueuePartition, groups: IdGroups, placedIds: PlacedIds, owner: TransactionId | undefined) {
    this.#partition = partition;
    this.#groups = groups;
    this.#placedIds = placedIds;
    this.#owner = owner;
    this.#nowMs = partition.services.nowMs();
  }

  /** @throws QuireError NOT_READY or TRANSACTION_ABORTED if another open transaction has the id */
  judge({ jobId, position, idMode, uniqueUntilMs, expiresMs }: IndexedJob, inherited?: InheritedJobs): IdVerdict {
    const { state, replica } = this.#partition;
    const previous = this.#newest.get(jobId) ?? this.#placedIds.get(jobId);
    const newest = previous ?? state.jobIds.find(jobId);
    let verdict = NEW;
    if (newest !== undefined || inherited !== undefined) {
      for (const owner of inherited?.owners ?? []) this.#checkOwner(jobId, owner);
      if (previous !== undefined) this.#checkOwner(jobId, previous.owner);
      else if (newest !== undefined) this.#checkOwner(jobId, uncommittedOwner(this.#partition, newest.offset));
      if (idMode === IdMode.unique)
        verdict = this.#judgeUnique(
          this.#namesakes(jobId, previous),
          inherited === undefined || isReplacing(previous) || replacesAtCommit(this.#partition, jobId)
            ? undefined
            : inherited,
        );
      else if (idMode === IdMode.replace)
        verdict = {
          replaces: unlessEmpty(this.#namesakes(jobId, previous).map(({ offset }) => offset)),
          replacesInherited: inherited && unlessEmpty(inherited.namesakes),
        };
      else if (newest === undefined) verdict = { inheritedOriginal: inherited?.originalAt(this.#nowMs) };
      else if (newest.uniqueUntilMs > this.#nowMs) verdict = { originalOffset: newest.offset, original: previous };
    }
    if ((verdict.originalOffset ?? verdict.inheritedOriginal) !== undefined) return verdict;
    const { replaces, skippedBy, replacesInherited } = verdict;
    const offset = replica.log.endOffset + position;
    const placed = {
      jobId,
      position,
      offset,
      isWaiting: false,
      uniqueUntilMs,
      expiresMs,
      replaces,
      replacesInherited,
      skippedBy,
      owner: this.#owner,
      previous,
      isApplied: false,
    };
    this.#newest.set(jobId, placed);
    this.added.push(placed);
    return verdict;
  }

  /**
   * Returns the job as it is stored: a replacement that groups skip like a duplicate. A recall is a record and not a
   * step, because mirrors and backups copy records, and a step would not reach their later groups.
   *
   * @throws QuireError INVALID_FIELD, and the errors of `judge`
   */
  recall(job: IndexedJob, inherited?: InheritedJobs): IndexedJob {
    const { jobId } = job;
    const { state, topic, partition } = this.#partition;
    const refusal = (why: string): QuireError =>
      new QuireError(
        "INVALID_FIELD",
        `the job ${JSON.stringify(jobId)} of ${topic}/${partition} cannot be recalled, because ${why}`,
        {
          details: { field: "job_id" },
        },
      );
    if (this.#isOverdue(job))
      throw refusal(`the time for its recall ended at ${new Date(job.expiresMs).toISOString()}`);
    const placed = this.#newest.get(jobId) ?? this.#placedIds.get(jobId);
    const offset = (placed ?? state.jobIds.find(jobId))?.offset;
    const recall = { ...job, dueMs: 0, expiresMs: 0, isDuplicate: true, idMode: IdMode.replace };
    if (offset === undefined) {
      if (inherited === undefined) throw refusal("the partition does not know it");
      const { newest } = inherited;
      this.#checkOwner(jobId, newest.owner);
      if (newest.isRunning) throw refusal("a worker has it");
      return { ...recall, replacesInherited: [newest.partition, newest.offset] };
    }
    this.#checkOwner(jobId, placed === undefined ? uncommittedOwner(this.#partition, offset) : placed.owner);
    if (this.isRunning(offset)) throw refusal("a worker has it");
    this.recalled.push(offset);
    return { ...recall, replaces: [offset] };
  }

  isRunning(offset: number): boolean {
    for (const [id, { leased }] of this.#partition.state.groups)
      if (leased.has(offset) || this.#groups.get(id)?.leases.granting.has(offset)) return true;
    return false;
  }

  /** Returns the jobs with an id before a fence, for a descendant. */
  before(jobId: string, fence: number): { readonly namesakes: number[]; readonly holds: Hold[] } {
    const namesakes = this.#appliedNamesakes(jobId).filter(({ offset }) => offset < fence);
    return { namesakes: namesakes.map(({ offset }) => offset), holds: this.#holds(namesakes) };
  }

  /** In every cycle of waiting transactions, one waits for a lower producer id. That one gives up. */
  #checkOwner(jobId: string, other: (TransactionId & { readonly sinceMs?: number }) | undefined): void {
    const own = this.#owner;
    if (other === undefined || (other.producerId === own?.producerId && other.epoch === own.epoch)) return;
    const { topic, partition } = this.#partition;
    const problem = `another open transaction has the job id ${JSON.stringify(jobId)} in ${topic}/${partition}`;
    if (
      own !== undefined &&
      own.producerId > other.producerId &&
      this.#nowMs - (other.sinceMs ?? this.#nowMs) >= DEADLOCK_MS
    ) {
      throw new QuireError(
        "TRANSACTION_ABORTED",
        `${problem}, and may be waiting for this one; abort this transaction, and repeat it`,
      );
    }
    throw new QuireError("NOT_READY", `${problem}; try again in a moment`, {
      details: { topic, partition },
      retryAfterMs: 10,
    });
  }

  /** Returns the records with the id that some group may still run, and that nothing replaces yet. Newest first. */
  #namesakes(jobId: string, newest: PlacedId | undefined): Namesake[] {
    const placed: Namesake[] = [];
    for (let each = newest; each !== undefined && !each.isApplied; each = each.previous) {
      if (placed.push(each) >= NAMESAKES_MAX || each.replaces !== undefined) return placed;
    }
    this.#applied ??= new Map();
    const applied = this.#applied.get(jobId) ?? this.#appliedNamesakes(jobId);
    this.#applied.set(jobId, applied);
    return placed.concat(applied);
  }

  #appliedNamesakes(jobId: string): Namesake[] {
    const { state, replica } = this.#partition;
    const { idEffects, marks } = state;
    const isAwaited = state.keepsJobId(this.#nowMs, replica.logStartOffset);
    return namesakesOf(this.#partition, jobId).flatMap((offset) => {
      if (!isAwaited(offset, 0) || idEffects.replaced.has(offset) || idEffects.isDoomed(offset)) return [];
      const namesake = { offset, expiresMs: 0, skippedBy: idEffects.deferredAt(offset)?.skippedBy };
      if (marks.offsets.has(offset))
        marks.forEach(offset, offset + 1, ({ expiresMs }) => Object.assign(namesake, { expiresMs }));
      return namesake;
    });
  }

  #judgeUnique(namesakes: readonly Namesake[], inherited: InheritedJobs | undefined): IdVerdict {
    const holds = this.#holds(namesakes);
    const older = inherited?.holdersFor(holds.map(({ group }) => group));
    const skippedBy: number[] = [];
    const rivals = new Set<number>();
    let originalOffset: number | undefined;
    for (const { group, holder, unfiltered } of holds) {
      if (holder !== undefined) originalOffset = Math.max(originalOffset ?? 0, holder);
      if (holder !== undefined || older?.has(group) === true) skippedBy.push(group);
      else for (const offset of unfiltered) rivals.add(offset);
    }
    if (skippedBy.length === holds.length)
      return originalOffset === undefined ? { inheritedOriginal: older?.values().next().value } : { originalOffset };
    return { skippedBy: unlessEmpty(skippedBy), rivals: unlessEmpty([...rivals]) };
  }

  #holds(namesakes: readonly Namesake[]): Hold[] {
    const { groups } = this.#partition.state;
    if (groups.size === 0)
      return [{ group: NO_GROUP, holder: namesakes.find((each) => !this.#isOverdue(each))?.offset, unfiltered: [] }];
    return [...groups].map(([id, group]) => {
      const filter = this.#groups.get(id)?.filter;
      const hasFilter = filter?.isActive ?? this.#hasFilter(id, group);
      const offsets = namesakes
        .filter((each) => this.#holdsId(id, group, each) && !filter?.isSkipping(each.offset))
        .map(({ offset }) => offset);
      const holder = offsets.find((offset) => !hasFilter || !group.isUntouched(offset) || filter?.hasPassed(offset));
      return { group: id, holder, unfiltered: holder === undefined ? offsets.slice(-RIVALS_MAX) : [] };
    });
  }

  /** For a group without a dispatcher, which the metadata of this broker may lack. */
  #hasFilter(id: number, { filterVersion }: GroupState): boolean {
    const { services, topic } = this.#partition;
    const infos = services.queues().groupsOf(topic);
    return filterVersion > 0 || infos.some((info) => info.id === id && info.settings.filter !== undefined);
  }

  /**
   * A job whose end is certain frees its id at once. Otherwise, a new job would be skipped for one that never runs
   * again.
   */
  #holdsId(id: number, group: GroupState, namesake: Namesake): boolean {
    const { offset, skippedBy } = namesake;
    const history = group.tried.get(offset);
    if (
      !group.isUnfinished(offset) ||
      skippedBy?.includes(id) ||
      history?.isCancelled ||
      history?.deadReason !== undefined
    )
      return false;
    if (group.leased.has(offset) || this.#groups.get(id)?.leases.granting.has(offset))
      return !this.#succeededIn(id).has(offset);
    return history?.mayExpire === false || !this.#isOverdue(namesake);
  }

  #isOverdue({ expiresMs }: Pick<Namesake, "expiresMs">): boolean {
    return expiresMs !== 0 && expiresMs <= this.#nowMs;
  }

  #succeededIn(id: number): Set<number> {
    this.#succeeded ??= new Map();
    let offsets = this.#succeeded.get(id);
    if (offsets === undefined) {
      const steps = this.#partition.writer.unapplied;
      offsets = new Set(
        steps.flatMap((step) =>
          step.kind === "settle" && step.group === id && step.ending === "done" ? (step.offsets ?? []) : [],
        ),
      );
      this.#succeeded.set(id, offsets);
    }
    return offsets;
  }
}
