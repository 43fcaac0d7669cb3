import { spread } from "../../../base/algorithms/spread.ts";
import { indexPlus, type LogIndex, logIndex } from "../../../base/ids.ts";
import { KIB } from "../../../base/limits.ts";
import type { Frame } from "../../../base/records/frame.ts";
import { frameBytes } from "../../../base/records/frame-codec.ts";
import type { TailWindow } from "../cache/tail-window.ts";
import { logKeyOf, type ReplicaRecord } from "../replica-store.ts";
import { SEGMENT_HEADER_BYTES } from "../segments/segment.ts";
import type { SmallFolder } from "../small/small-folder.ts";
import type { Journal, JournaledLog, JournalOutcome } from "./journal.ts";

/**
 * Returns the size at which a log writes its unwritten entries to its segments. Its appends wait for that write, so the
 * size differs between replicas. Otherwise they would all write at once, and every quorum would wait.
 */
const unwrittenBytesMax = ({ replicaId }: ReplicaRecord): number => (256 + 128 * spread(replicaId)) * KIB;

interface LogInJournalOptions {
  readonly journal: Journal;
  readonly record: ReplicaRecord;
  readonly window: TailWindow;
  /** The log index of the last entry in the log's segments. */
  readonly index: LogIndex;
  /** See `Checkpoint.voidThrough`. */
  readonly voidThrough: number;
  /** Called when the journal asks the log to write its unwritten entries to its segments. */
  readonly due: () => void;
  readonly small: Pick<SmallFolder, "holds"> | undefined;
}

/**
 * The entries of one log in the journal. An entry is unwritten until it is also in the log's segments. An entry is void
 * if recovery has to ignore it, for example after a truncation. Only one write of a log, to the journal or to its
 * segments, is under way at a time (`LogWriter`).
 */
export class LogInJournal implements JournaledLog {
  readonly record: ReplicaRecord;
  readonly key: string;
  readonly #journal: Journal;
  readonly #window: TailWindow;
  readonly #due: () => void;
  readonly #small: LogInJournalOptions["small"];
  #index: LogIndex;
  /**
   * The log index of the last entry that this process may have written to the journal and that is neither truncated nor
   * void; 0 if there is none.
   */
  #submitted = logIndex(0);
  #voidThrough: number;
  /**
   * Whether a checkpoint must still make entries in the journal void. Until that checkpoint is on disk, the log
   * releases none of its entries in the journal. Otherwise, recovery could find truncated entries without the entries
   * before them, and would treat the gap as damage.
   */
  #isCut = false;
  #bytes = 0;
  #isAsked = false;
  #isEnded = false;

  constructor({ journal, record, window, index, voidThrough, due, small }: LogInJournalOptions) {
    this.#journal = journal;
    this.record = record;
    this.key = logKeyOf(record);
    this.#window = window;
    this.#index = index;
    this.#voidThrough = voidThrough;
    this.#due = due;
    this.#small = small;
  }

  /**
   * The log index of the last entry that was synced in the journal, or was in the segments when the log was opened. The
   * segments may contain later entries.
   */
  get index(): LogIndex {
    return this.#index;
  }

  /**
   * The number of the last journal group in which this log's entries are void. Saved in the checkpoint, so that
   * truncated entries do not return.
   */
  get voidThrough(): number {
    return this.#voidThrough;
  }

  get isEnded(): boolean {
    return this.#isEnded;
  }

  get staysSmall(): boolean {
    return this.#small?.holds(this.#bytes + SEGMENT_HEADER_BYTES) === true;
  }

  /** Whether the unwritten entries have to be written to the segments now. */
  get isDue(): boolean {
    return this.#isAsked || this.#bytes >= unwrittenBytesMax(this.record);
  }

  /**
   * Returns the frames from `first` through `last` for an append to the journal; undefined if they are too large or the
   * journal is not open.
   */
  framesFor(first: LogIndex, last: LogIndex): Frame[] | undefined {
    if (!this.#journal.isOpen) return undefined;
    const frames: Frame[] = [];
    let bytes = 0;
    for (let index = first; index <= last; index = indexPlus(index, 1)) {
      const frame = this.#window.get(index);
      if (frame === undefined) return undefined;
      bytes += frameBytes(frame);
      if (bytes > this.#journal.partBytesMax) return undefined;
      frames.push(frame);
    }
    return frames;
  }

  append(frames: readonly Frame[], done: (outcome: JournalOutcome) => void): void {
    const before = this.#submitted;
    let bytes = 0;
    for (const frame of frames) {
      bytes += frameBytes(frame);
      this.#submitted = frame.index;
    }
    this.#bytes += bytes;
    this.#journal.append({ log: this, frames, bytes }, (outcome) => {
      if (outcome === "refused") this.#submitted = logIndex(Math.min(before, this.#submitted));
      done(outcome);
    });
  }

  /** Marks the entries through this log index as synced in the journal. */
  synced(through: LogIndex): void {
    this.#index = through;
    this.#window.journaledIndex = through;
  }

  /**
   * Releases the log's entries in the journal if the segments contain all of them. Does nothing while a checkpoint must
   * still make some of them void. `through` is the log index of the last synced entry in the segments.
   */
  written(through: LogIndex): void {
    if (through >= this.#index && !this.#isCut) this.#release();
  }

  /**
   * Marks entry `from` and all later ones as truncated. Returns whether this process may have written some of them to
   * the journal. If so, a checkpoint has to make them void.
   */
  cut(from: LogIndex): boolean {
    const isInJournal = this.#submitted >= from;
    this.#isCut ||= isInJournal;
    this.#index = logIndex(Math.min(this.#index, from - 1));
    this.#submitted = logIndex(Math.min(this.#submitted, from - 1));
    return isInJournal;
  }

  /**
   * Makes all current entries of the log in the journal void as soon as the next checkpoint is on disk. The segments
   * must already contain the entries that the log still needs.
   */
  void(): void {
    this.#voidThrough = this.#journal.group;
    this.#submitted = logIndex(0);
    this.#isCut = true;
    // Waiting appends are withdrawn, because they would join a later journal group, in which the log's entries are not
    // void.
    this.#journal.withdraw(this);
  }

  /** Releases the void entries. Called when the checkpoint that makes them void is on disk. */
  voided(): void {
    this.#isCut = false;
    this.#release();
  }

  writeBehind(): void {
    this.#isAsked = true;
    this.#due();
  }

  /** Marks the log as closed or failed. Its unwritten entries stay in the journal for the next process. */
  end(): void {
    this.#isEnded = true;
    this.#journal.abandon(this.record);
  }

  #release(): void {
    if (this.#bytes === 0) return;
    this.#bytes = 0;
    this.#isAsked = false;
    this.#journal.release(this.record);
  }
}
