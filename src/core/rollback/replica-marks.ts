import { type LogIndex, logIndex, type ReplicaId, type ReplicaSetId, type Term, term } from "../../base/ids.ts";
import { isVoterOf } from "../consensus/configuration.ts";
import type { Replica } from "../replica/replica-ports.ts";
import type { Log } from "../storage/log.ts";
import type { ReplicaRecord, ReplicaStore } from "../storage/replica-store.ts";

/** What the database knows about one replica, apart from its log. */
interface Mark {
  readonly replicaId: ReplicaId;
  /** An entry that is committed and synced. No truncation removes it, so the mark stays true when it is outdated. */
  index: LogIndex;
  term: Term;
  /** The first stamp after the replica last followed a leader as a voter, led or voted. */
  activeAt: number;
  isForgetful: boolean;
  /** The replica's term when it was opened. Not saved; undefined if it is closed, or has become forgetful since. */
  openedIn: Term | undefined;
}

type SavedMark = readonly [ReplicaSetId, ReplicaId, LogIndex, Term, activeAt: number, isForgetful: 0 | 1];

interface Contents {
  readonly pages: readonly number[];
  /** See `forgetUnknown`. */
  readonly forgetsBelow: number;
}

const KEY = "marks";
/** The marks of this many replica sets are one value, because a value costs far more than its bytes. */
const SETS_PER_PAGE = 64;
const ALL_IDS = Number.MAX_SAFE_INTEGER;

const pageOf = (id: ReplicaSetId): number => Math.floor(id / SETS_PER_PAGE);

/** A mark for each replica of this broker. Changes reach the disk with the next stamp. */
export class ReplicaMarks {
  readonly #store: Pick<ReplicaStore, "get" | "put">;
  readonly #pages = new Map<number, Map<ReplicaSetId, Mark>>();
  readonly #changedPages = new Set<number>();
  /** The replicas whose position has to be read for the next stamp. */
  readonly #advanced = new Set<Replica>();
  #forgetsBelow = 0;
  #savedContents = "";

  private constructor(store: Pick<ReplicaStore, "get" | "put">) {
    this.#store = store;
  }

  static async load(store: Pick<ReplicaStore, "get" | "put">): Promise<ReplicaMarks> {
    const marks = new ReplicaMarks(store);
    const contents = (await store.get(KEY))?.toString();
    if (contents === undefined) return marks;
    const { pages, forgetsBelow } = JSON.parse(contents) as Contents;
    marks.#savedContents = contents;
    marks.#forgetsBelow = forgetsBelow;
    for (const bytes of await Promise.all(pages.map((page) => store.get(`${KEY}-${page}`)))) {
      for (const saved of JSON.parse(bytes?.toString() ?? "[]") as SavedMark[]) {
        const [replicaSetId, replicaId, index, term, activeAt, isForgetful] = saved;
        const mark = marks.#change({ replicaSetId, replicaId });
        Object.assign(mark, { index, term, activeAt, isForgetful: isForgetful === 1 });
      }
    }
    marks.#changedPages.clear();
    return marks;
  }

  get hasChanges(): boolean {
    return this.#changedPages.size > 0 || this.#advanced.size > 0;
  }

  /**
   * Whether the log lacks its marked entry, because its files were put back to an older state. The caller must then
   * put the log in doubt, and call `unmark`.
   */
  isAheadOf(record: ReplicaRecord, log: Pick<Log, "logStart" | "termAt">): boolean {
    const mark = this.#find(record);
    return mark !== undefined && mark.index > log.logStart.index && log.termAt(mark.index) !== mark.term;
  }

  /** Forgets the marked entry of a log in doubt, whose repair may not bring it back. Resolves when that is on disk. */
  async unmark(record: ReplicaRecord): Promise<void> {
    Object.assign(this.#change(record), { index: logIndex(0), term: term(0) });
    await this.#savePage(pageOf(record.replicaSetId));
  }

  /** Whether the replica has taken part in its set after the stamp with this count. */
  wasActiveAfter(record: ReplicaRecord, count: number): boolean {
    return (this.#find(record)?.activeAt ?? 0) > count;
  }

  isForgetful(record: ReplicaRecord): boolean {
    return this.#find(record)?.isForgetful ?? record.replicaId < this.#forgetsBelow;
  }

  *forgetful(): Iterable<ReplicaRecord> {
    for (const page of this.#pages.values())
      for (const [replicaSetId, { replicaId, isForgetful }] of page) if (isForgetful) yield { replicaSetId, replicaId };
  }

  /** Takes effect when the replica is opened next. A forgetful replica stays so until its doubt ends. */
  setForgetful(record: ReplicaRecord, isForgetful: boolean): void {
    Object.assign(this.#change(record), { isForgetful, openedIn: undefined });
  }

  /**
   * Makes the replicas forgetful that this broker has yet to create, because it may have had them before a rollback.
   * That holds for all ids until `limitUnknown` names the first one that is really new.
   */
  forgetUnknown(): void {
    this.#forgetsBelow = ALL_IDS;
  }

  limitUnknown(nextReplicaId: number): void {
    if (this.#forgetsBelow === ALL_IDS) this.#forgetsBelow = nextReplicaId;
  }

  opened(replica: Replica, wasForgetful: boolean): void {
    const mark = this.#find(replica) ?? this.#change(replica);
    // A replica that has become forgetful during its opening is opened again, and must not end that state before.
    if (wasForgetful || !mark.isForgetful) mark.openedIn = replica.term;
  }

  /**
   * Notes a change of a running replica, which the stamp with the count `nextCount` will save. Returns false if there
   * is nothing to save.
   */
  changed(replica: Replica, nextCount: number): boolean {
    const mark = this.#find(replica);
    if (mark?.openedIn === undefined || replica.failure !== undefined) return false;
    if (replica.leader === null && replica.term === mark.openedIn && !mark.isForgetful) return false;
    this.#advanced.add(replica);
    if (mark.isForgetful && replica.progressOf(replica.replicaId)?.isInDoubt === false) mark.isForgetful = false;
    // No quorum counts a learner, so no history has continued because of it.
    const isCounted = replica.leader !== null && isVoterOf(replica.configuration, replica.replicaId);
    if (isCounted || (replica.term !== mark.openedIn && replica.hasVoted)) mark.activeAt = nextCount;
    return true;
  }

  closed(replica: Replica): void {
    if (this.#advanced.has(replica)) this.#readPosition(replica);
    this.#advanced.delete(replica);
  }

  /** Deletes the mark of a removed replica. A forgetful one keeps it, because it may be created again. */
  removed(record: ReplicaRecord): void {
    if (this.#find(record)?.isForgetful !== false) return;
    this.#pages.get(pageOf(record.replicaSetId))?.delete(record.replicaSetId);
    this.#changedPages.add(pageOf(record.replicaSetId));
  }

  /** Saves all changes. They share one atomic write with the other changes to the store in the same turn. */
  async save(): Promise<void> {
    for (const replica of this.#advanced) this.#readPosition(replica);
    const writes = [...this.#changedPages].map((page) => this.#savePage(page));
    const contents = JSON.stringify({ pages: [...this.#pages.keys()], forgetsBelow: this.#forgetsBelow });
    if (contents !== this.#savedContents) writes.push(this.#store.put(KEY, Buffer.from(contents)));
    await Promise.all(writes);
    this.#savedContents = contents;
  }

  #readPosition(replica: Replica): void {
    const { commitIndex, log } = replica;
    // A leader may commit entries before its own sync.
    if (commitIndex <= log.syncedIndex || replica.failure !== undefined) this.#advanced.delete(replica);
    const mark = this.#change(replica);
    const index = logIndex(Math.min(commitIndex, log.syncedIndex));
    const termThere = log.termAt(index);
    if (index <= mark.index || termThere === undefined) return;
    mark.index = index;
    mark.term = termThere;
  }

  async #savePage(page: number): Promise<void> {
    this.#changedPages.delete(page);
    const saved = [...(this.#pages.get(page) ?? [])].map(
      ([id, mark]): SavedMark => [id, mark.replicaId, mark.index, mark.term, mark.activeAt, mark.isForgetful ? 1 : 0],
    );
    if (saved.length === 0) this.#pages.delete(page);
    try {
      await this.#store.put(`${KEY}-${page}`, Buffer.from(JSON.stringify(saved)));
    } catch (error) {
      this.#changedPages.add(page);
      throw error;
    }
  }

  #find({ replicaSetId, replicaId }: ReplicaRecord): Mark | undefined {
    const mark = this.#pages.get(pageOf(replicaSetId))?.get(replicaSetId);
    return mark?.replicaId === replicaId ? mark : undefined;
  }

  /** Returns the mark of a replica for a change. It replaces that of a former replica of the same set. */
  #change(record: ReplicaRecord): Mark {
    const { replicaSetId, replicaId } = record;
    const number = pageOf(replicaSetId);
    this.#changedPages.add(number);
    const found = this.#find(record);
    if (found !== undefined) return found;
    const isForgetful = this.isForgetful(record);
    const mark = { replicaId, index: logIndex(0), term: term(0), activeAt: 0, isForgetful, openedIn: undefined };
    this.#pages.getOrInsertComputed(number, () => new Map<ReplicaSetId, Mark>()).set(replicaSetId, mark);
    return mark;
  }
}
