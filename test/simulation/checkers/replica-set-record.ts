import type { Offset, ReplicaId, Term } from "../../../src/base/ids.ts";
import type { Configuration, LogPosition } from "../../../src/core/consensus/types.ts";
import { RingBuffer } from "../../../src/testing/kernel/ring-buffer.ts";
import { CommittedLog } from "./committed-log.ts";
import { KnownEntries } from "./known-entries.ts";
import type { Acknowledgement } from "./observations.ts";
import type { TrackedReplica } from "./tracked-replica.ts";
import { Violation } from "./violation.ts";

export interface RecordOptions {
  /** Returns the name of the replica set in reports. */
  readonly name: () => string;
  /** Returns simulated milliseconds, for reports. */
  readonly now: () => number;
  /**
   * Which entries a replica may drop from the start of its log. `records`: only trimmed ones. `state`: all that a
   * snapshot covers.
   */
  readonly cutPolicy: "records" | "state";
  /** With deferred fsync, entries are acknowledged before they are on disk. */
  readonly isSyncDeferred: boolean;
}

/** An observation. It becomes text only in a report, because there are many and reports are rare. */
interface Note {
  readonly atMs: number;
  readonly replica: ReplicaId;
  /** Has a `{}` for each of the values. */
  readonly text: string;
  readonly values: readonly (number | string)[];
}

/** The number of observations in a report, besides one line for each replica. */
const NOTES_MAX = 32;

export const show = ({ index, term }: LogPosition): string => `${index}/${term}`;

/** Everything that the rules need to know about a replica set, and the first violation. */
export class ReplicaSetRecord {
  readonly options: RecordOptions;
  readonly replicas = new Map<ReplicaId, TrackedReplica>();
  /**
   * Replicas whose disks were lost, with the last entry that each had acknowledged. Leaders may count it until they
   * learn of the loss.
   */
  readonly lost = new Map<ReplicaId, LogPosition>();
  /** By replica id and term. A paused leader gets an acknowledgement after its sender has moved on to a later term. */
  readonly acknowledgedInTerm = new Map<string, number>();
  /** Replicas whose disks went back in time, until their next start. */
  readonly wentBack = new Map<ReplicaId, { readonly isWitnessed: boolean }>();
  /** A replica has taken part although it was unaware of a loss. No protocol can keep the invariants then. */
  isMisled = false;
  readonly removed = new Set<ReplicaId>();
  /** Replicas that were deleted although their replica set goes on. */
  readonly movedAway = new Set<ReplicaId>();
  /** The configuration of the leader that has committed the last committed entry. */
  committingConfiguration: Configuration | undefined;
  readonly known = new KnownEntries();
  readonly committed = new CommittedLog();
  readonly leaders = new Map<Term, { readonly replica: ReplicaId; readonly life: number }>();
  /** By term, the highest high watermark that a replica had. */
  readonly highWatermarks = new Map<Term, Offset>();
  /** All acknowledgements that producers ever got. */
  readonly acknowledgements: Acknowledgement[] = [];
  /**
   * Whether the acknowledgements between replicas are observed. Otherwise the leader's count of them cannot be checked.
   */
  observesReplies = false;
  readonly #notes = new RingBuffer<Note>(NOTES_MAX);
  #violation: Violation | undefined;

  constructor(options: RecordOptions) {
    this.options = options;
  }

  get violation(): Violation | undefined {
    return this.#violation;
  }

  replica(id: ReplicaId): TrackedReplica {
    const found = this.replicas.get(id);
    if (found === undefined) throw new Error(`replica ${id} of ${this.options.name()} has not started`);
    return found;
  }

  note(replica: ReplicaId, text: string, ...values: (number | string)[]): void {
    this.#notes.add({ atMs: this.options.now(), replica, text, values });
  }

  violated(invariant: string, expected: string, actual: string): void {
    if (this.#violation !== undefined) return;
    const notes = this.#notes.items().map((note) => `${note.atMs.toFixed(1)} replica ${note.replica} ${textOf(note)}`);
    const states = [...this.replicas.values()].map((replica) => replica.describe());
    this.#violation = new Violation({
      invariant,
      subject: this.options.name(),
      expected,
      actual,
      evidence: [...notes, ...states],
    });
  }

  /** Forgets entries that are in no log any more. */
  forgetDropped(): void {
    let lowest = this.committed.last.index;
    for (const { log } of this.replicas.values()) if (log.start.index < lowest) lowest = log.start.index;
    if (lowest <= this.known.first) return;
    this.committed.forgetBelow(lowest, this.known);
    this.known.forgetBelow(lowest);
  }
}

function textOf({ text, values }: Note): string {
  const left = [...values];
  return text.replaceAll("{}", () => String(left.shift()));
}
