import { logIndex, nodeId, offset, replicaId, term } from "../../../src/base/ids.ts";
import { EntryKind, type EntryKindCode } from "../../../src/base/records/entry-kind.ts";
import type { Configuration, LogPosition, Message, QuorumSet } from "../../../src/core/consensus/types.ts";
import type { EntryFacts, FinalReplica, ReplicaView } from "./observations.ts";
import { ReplicaSetChecker } from "./replica-set-checker.ts";
import type { RecordOptions } from "./replica-set-record.ts";

const membersOf = (ids: readonly number[]): QuorumSet["voters"] =>
  ids.map((id) => ({ replicaId: replicaId(id), nodeId: nodeId(id) }));
export const quorumSet = (ids: readonly number[], w: number, r: number): QuorumSet => ({
  voters: membersOf(ids),
  w,
  r,
});
export const configuration = (ids: readonly number[] = [1, 2, 3], w = 2, r = 2): Configuration => ({
  ...quorumSet(ids, w, r),
  learners: [],
});

export const at = (index: number, inTerm: number): LogPosition => ({ index: logIndex(index), term: term(inTerm) });

interface EntrySketch {
  readonly kind?: EntryKindCode;
  readonly digest?: number;
  readonly trimsBefore?: number;
  /** The offset after the last record. By default, each entry up to this one has one record. */
  readonly endOffset?: number;
}

export function entry(
  index: number,
  inTerm: number,
  { kind = EntryKind.records, digest = 1_000 * inTerm + index, trimsBefore, endOffset = index }: EntrySketch = {},
): EntryFacts {
  const isRecords = kind === EntryKind.records;
  return {
    ...at(index, inTerm),
    kind,
    baseOffset: offset(isRecords ? endOffset - 1 : endOffset),
    endOffset: offset(endOffset),
    digest,
    bodyCrc32: digest + 1,
    ...(trimsBefore !== undefined && { trimsBefore: offset(trimsBefore) }),
  };
}

/** The state of a replica. By default, `applied` equals `commit`, and the high watermark equals `applied`. */
export interface StateSketch {
  readonly role?: ReplicaView["role"];
  readonly term?: number;
  readonly commit?: number;
  readonly applied?: number;
  readonly highWatermark?: number;
  readonly serving?: boolean;
  readonly configuration?: Configuration;
  readonly matches?: Readonly<Record<number, number>>;
}

export function view(id: number, sketch: StateSketch = {}): ReplicaView {
  const {
    role = "follower",
    term: inTerm = 1,
    commit = 0,
    applied = commit,
    highWatermark = applied,
    serving = false,
    matches = {},
  } = sketch;
  return {
    replicaId: replicaId(id),
    role,
    term: term(inTerm),
    commitIndex: logIndex(commit),
    appliedIndex: logIndex(applied),
    highWatermark: offset(highWatermark),
    serving,
    configuration: sketch.configuration ?? configuration(),
    matchOf: (other) => logIndex(matches[other] ?? 0),
  };
}

/**
 * Feeds a `ReplicaSetChecker` with a history written by a test. By default there are three replicas, with W=2 and R=2.
 */
export class ReplicaSetScript {
  readonly checker: ReplicaSetChecker;

  constructor(options: Partial<RecordOptions> = {}) {
    this.checker = new ReplicaSetChecker({
      name: () => "orders/0",
      now: () => 0,
      cutPolicy: "records",
      isSyncDeferred: false,
      ...options,
    });
    for (const id of [1, 2, 3]) this.start(id);
  }

  start(
    id: number,
    found: {
      start?: LogPosition;
      last?: number;
      terms?: readonly (readonly [number, number])[];
      isInDoubt?: boolean;
      mayHideLoss?: boolean;
      vote?: readonly [number, number | null];
    } = {},
  ): void {
    const { start = at(0, 0), last = 0, terms = [], isInDoubt = false, mayHideLoss = false, vote } = found;
    const hardState = vote && { hardState: this.#hardState(...vote) };
    const termRuns = terms.map(([first, inTerm]) => ({ first: logIndex(first), term: term(inTerm) }));
    this.checker.started(replicaId(id), {
      start,
      lastIndex: logIndex(last),
      termRuns,
      isInDoubt,
      mayHideLoss,
      ...hardState,
    });
  }

  append(id: number, ...entries: EntryFacts[]): void {
    this.checker.appended(replicaId(id), entries);
  }
  sync(id: number, index: number, inTerm: number): void {
    this.checker.synced(replicaId(id), at(index, inTerm));
  }
  save(id: number, inTerm: number, votedFor: number | null): void {
    this.checker.hardStateSaved(replicaId(id), this.#hardState(inTerm, votedFor));
  }
  send(id: number, to: number, message: Message): void {
    this.checker.sent(replicaId(id), replicaId(to), message);
  }
  observe(id: number, sketch: StateSketch): void {
    this.checker.observe(view(id, sketch));
  }

  /** Appends and syncs the same entries on several replicas. */
  write(ids: readonly number[], ...entries: EntryFacts[]): void {
    const last = entries.at(-1);
    for (const id of ids) {
      this.append(id, ...entries);
      if (last !== undefined) this.sync(id, last.index, last.term);
    }
  }

  /** Replica 1 leads term 1 and has committed the entries 1 to `count`. Replicas 1 and 2 have them on disk. */
  static withLeader(count: number, options: Partial<RecordOptions> = {}): ReplicaSetScript {
    const script = new ReplicaSetScript(options);
    script.observe(1, { role: "leader" });
    script.write([1, 2], ...Array.from({ length: count }, (_, before) => entry(before + 1, 1)));
    script.observe(1, { role: "leader", commit: count, serving: true });
    return script;
  }

  #hardState(
    inTerm: number,
    votedFor: number | null,
  ): { term: ReturnType<typeof term>; votedFor: ReturnType<typeof replicaId> | null } {
    return { term: term(inTerm), votedFor: votedFor === null ? null : replicaId(votedFor) };
  }
}

export const acknowledges = (match: number, inTerm: number): Message => ({
  kind: "append-reply",
  term: term(inTerm),
  match: logIndex(match),
  round: 0,
});

/** Returns a settled replica that has committed and applied all of these entries. */
export function settledReplica(
  id: number,
  entries: readonly EntryFacts[],
  sketch: StateSketch & Partial<Pick<FinalReplica, "isInDoubt" | "failure">> = {},
): FinalReplica {
  const last = entries.at(-1)?.index ?? logIndex(0);
  const { isInDoubt = false, failure, ...rest } = sketch;
  return { ...view(id, { commit: last, ...rest }), lastIndex: last, start: at(0, 0), entries, isInDoubt, failure };
}
