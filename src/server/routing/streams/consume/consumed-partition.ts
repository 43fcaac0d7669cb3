import type { QuireError } from "../../../../base/errors.ts";
import type { Timer } from "../../../../base/ports.ts";
import type { Owned } from "../../../../core/broker/groups/member-session.ts";
import { RecordWindow } from "./record-window.ts";

/** `ConsumePosition` of group.proto. */
export interface ConsumePosition extends Owned {
  readonly offset: number;
}

/** Sent records with consecutive offsets, from `first` to before `end`. */
interface Run {
  first: number;
  readonly end: number;
  bytes: number;
}

/**
 * - `claiming`: waits for its assignment, or for the leader to fence the former owners and name the committed offset.
 * - `reading`: its records are sent.
 * - `draining`: waits for the client to finish the records that it has.
 * - `committing`: waits for its last commit.
 * - `ended`: the member no longer has it.
 */
type Phase = "claiming" | "reading" | "draining" | "committing" | "ended";

/** A member's progress in one partition, for one assignment. `committed <= processed <= next`. */
export class ConsumedPartition {
  readonly owned: Owned;
  readonly window: RecordWindow;
  phase: Phase = "claiming";
  /** Whether the client has the partition, as far as it knows. */
  isKnown = false;
  committed = 0;
  /** The offset at which reading continues. */
  next = 0;
  /** Ends the stream when the earlier records are processed. */
  failure: QuireError | undefined;
  /** Limits the present phase. */
  timer: Timer | undefined;
  reader: { resume(): void; close(): void } | undefined;
  readonly #streamWindow: RecordWindow;
  readonly #runs: Run[] = [];

  constructor({ topic, partition, generation }: Owned, streamWindow: RecordWindow, recordsMax: number) {
    this.owned = { topic, partition, generation };
    this.#streamWindow = streamWindow;
    this.window = new RecordWindow({ records: recordsMax, bytes: Number.POSITIVE_INFINITY }, () =>
      this.reader?.resume(),
    );
  }

  /** The offset that may be committed. It passes offsets without records, once the records before them are reported. */
  get processed(): number {
    return this.#runs[0]?.first ?? this.next;
  }

  /** The offset after the last record that the client has. */
  get sentEnd(): number {
    return this.#runs.at(-1)?.end ?? this.next;
  }

  get isCommitted(): boolean {
    return this.committed >= this.processed;
  }

  at(offset: number): ConsumePosition {
    return { ...this.owned, offset };
  }

  sent(first: number, end: number, bytes: number): void {
    this.next = end;
    if (end === first) return;
    this.#runs.push({ first, end, bytes });
    this.window.fill(end - first, bytes);
    this.#streamWindow.fill(end - first, bytes);
  }

  /** Notes that the client has processed the records before `offset`. */
  report(offset: number): void {
    let records = 0;
    let bytes = 0;
    let whole = 0;
    for (const run of this.#runs) {
      if (offset <= run.first) break;
      const count = Math.min(offset, run.end) - run.first;
      // The sizes of single records are not kept.
      const share = offset >= run.end ? run.bytes : Math.floor((run.bytes * count) / (run.end - run.first));
      records += count;
      bytes += share;
      run.first += count;
      run.bytes -= share;
      if (run.first === run.end) whole += 1;
    }
    this.#runs.splice(0, whole);
    this.window.free(records, bytes);
    this.#streamWindow.free(records, bytes);
  }

  /** Gives up the unreported records, which the next owner gets again. */
  dropUnreported(): void {
    const { processed } = this;
    this.report(this.next);
    this.next = processed;
  }
}
