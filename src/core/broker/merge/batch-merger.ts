import { QuireError } from "../../../base/errors.ts";
import { type Offset, offset, type Term } from "../../../base/ids.ts";
import type { Clock } from "../../../base/ports.ts";
import { AppendPlace } from "../../../base/scheduler/append-place.ts";
import type { Rounds } from "../../../base/scheduler/rounds.ts";
import type { ClientLane } from "../../../base/scheduler/scheduler.ts";
import type { TopicSettings } from "../../cluster/view.ts";
import type { Committed, Leadership, Placed, Replica } from "../../replica/replica-ports.ts";
import type { RecordCodec } from "../formats/record-codec.ts";
import { Congestion } from "./congestion.ts";
import { PacedRounds, type RoundMember } from "./paced-rounds.ts";
import type { Part } from "./part.ts";
import { type WaitingBatch, WaitingParts } from "./waiting-parts.ts";

/** An admitted batch. Its callbacks are those of `Replica.propose`, with the offset of the batch's own first record. */
export interface AdmittedBatch extends WaitingBatch {
  /** False if the producer gets its answer without the followers. */
  readonly awaitsCommit: boolean;
  /** Called with true when the batch begins to wait in the merger, and with false just before it is proposed. */
  waits(isWaiting: boolean): void;
  placed(term: Term, baseOffset: Offset): void;
  onDisk(term: Term, baseOffset: Offset): void;
  settle(outcome: Committed | Error): void;
}

interface EntryProgress {
  /** `writing` from the entry's placement until it is on this broker's disk or has an outcome. */
  stage: "proposed" | "writing" | "done";
  hasOutcome: boolean;
  failure: Error | undefined;
  endRound: (() => void) | undefined;
}

type RoundsByFlush = Readonly<Record<TopicSettings["flush"], PacedRounds>>;

/**
 * Proposes the batches of one partition during one term, in the order of their admission. Small batches wait for the
 * first round in which the partition's newest entry is written, and then become one entry. No batch is placed after an
 * earlier one was refused without its producer having been told, which keeps runs and sequences in order.
 */
export class BatchMerger implements RoundMember {
  readonly leadership: Leadership;
  readonly #records: RecordCodec;
  #waiting: WaitingParts<AdmittedBatch>;
  #newest: EntryProgress = { stage: "done", hasOutcome: true, failure: undefined, endRound: undefined };
  /** The rounds for which the batches wait; undefined if none waits. */
  #rounds: PacedRounds | undefined;
  /** Whether the waiting batches have passed the window of appends. */
  #mayJoin = false;
  /**
   * Whether congestion may delay the waiting batches. A batch with `acks=leader` ends the pause, because slow followers
   * must not delay its answer.
   */
  #mayPause = true;
  readonly #place = new AppendPlace(() => this.#placeGranted());
  /** The entry whose outcome frees the place. Undefined if this is the entry of the waiting batches. */
  #placeHolder: EntryProgress | undefined;
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #congestion = new Congestion();
  /** The number of batches in entries without an outcome. */
  #proposedBatches = 0;

  constructor(leadership: Leadership, records: RecordCodec, clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
    this.#records = records;
    this.#waiting = new WaitingParts(records);
    this.leadership = leadership;
  }

  /**
   * Proposes the waiting batches if a new one cannot join them. Call this before any check that depends on the end of
   * the log.
   *
   * @param bytesMax the limit for the size of a batch in this topic
   * @returns the refusal of the waiting batches, if any. It applies to this batch too, which would otherwise overtake
   *   them
   */
  makeWay(part: Part | undefined, bytesMax: number): Error | undefined {
    // A callback of the proposal may admit further batches.
    return this.#waiting.accepts(part, bytesMax) ? undefined : (this.flush() ?? this.makeWay(part, bytesMax));
  }

  /**
   * Adds the batch for which `makeWay` was called last. Without `rounds`, it is proposed at once. See `ProduceRequest`
   * for `lane`.
   */
  add(admitted: AdmittedBatch, rounds: PacedRounds | undefined, lane: ClientLane | undefined): void {
    this.#waiting.push(admitted);
    if (rounds === undefined) {
      this.flush();
      if (lane !== undefined && !this.#newest.hasOutcome) this.#place.ask(lane, true);
      return;
    }
    admitted.waits(true);
    this.#rounds = rounds;
    if (lane === undefined || this.#place.isHeld) this.#mayJoin = true;
    if (!admitted.awaitsCommit) this.#mayPause = false;
    if (this.#mayJoin) this.#join();
    else if (lane !== undefined) this.#place.ask(lane);
    // The window is full, so a pause would keep a place from other partitions.
    if (!this.#mayJoin) this.#mayPause = false;
  }

  #placeGranted(): void {
    if (this.#rounds !== undefined) {
      this.#mayJoin = true;
      this.#join();
    } else if (this.#newest.hasOutcome) this.#place.leave(false);
    else this.#placeHolder = this.#newest;
  }

  #join(): void {
    if (this.#mayJoin && !this.#isWriting()) this.#rounds?.join(this, this.#mayPause ? this.#congestion.pauseMs : 0);
  }

  proposeInRound(rounds: Rounds<RoundMember>): void {
    // A batch that could not wait may have become an entry since this merger joined.
    if (this.#isWriting() || !this.#mayJoin) return;
    this.flush();
    if (this.#isWriting()) this.#newest.endRound = rounds.enter();
  }

  /** Refuses the waiting batches, before a later term can place any. */
  close(): void {
    this.flush();
  }

  #isWriting(): boolean {
    return this.#newest.stage === "writing";
  }

  /** Proposes the waiting batches now. Returns the error if they are refused at once. */
  flush(): Error | undefined {
    const waiting = this.#waiting;
    const parts = waiting.batches;
    if (parts.length === 0) return undefined;
    this.#waiting = new WaitingParts(this.#records);
    this.#rounds = undefined;
    const entry: EntryProgress = { stage: "proposed", hasOutcome: false, failure: undefined, endRound: undefined };
    this.#newest = entry;
    this.#mayJoin = false;
    this.#mayPause = true;
    if (this.#place.isHeld) this.#placeHolder ??= entry;
    for (const part of parts) part.waits(false);
    const proposedMs = this.#clock.monotonicMs();
    this.#proposedBatches += parts.length;
    const settle = (outcome: Committed | Error): void => {
      entry.hasOutcome = true;
      const batches = this.#proposedBatches + this.#waiting.batches.length;
      this.#proposedBatches -= parts.length;
      if (!(outcome instanceof Error)) this.#congestion.committed(proposedMs, this.#clock.monotonicMs(), batches);
      if (entry === this.#placeHolder) {
        this.#placeHolder = undefined;
        this.#place.leave(!(outcome instanceof Error));
      }
      if (outcome instanceof Error) {
        entry.failure = outcome;
        for (const part of parts) part.settle(outcome);
      } else forEachAt(parts, outcome, settleAt);
      this.#written(entry);
    };
    const placed = (position: Placed): void => {
      entry.stage = "writing";
      forEachAt(parts, position, placedAt);
    };
    const onDisk = (position: Placed): void => {
      forEachAt(parts, position, onDiskAt);
      this.#written(entry);
    };
    // The sequences were checked against the log of this term, and another leader may have appended the same batches
    // since.
    if (this.leadership.isPresent) this.leadership.propose(waiting.entry(), settle, { placed, onDisk });
    else settle(new QuireError("LEADER_UNKNOWN", "the partition has had an election; send the batch again"));
    return entry.failure;
  }

  #written(entry: EntryProgress): void {
    entry.stage = "done";
    entry.endRound?.();
    if (entry === this.#newest) this.#join();
  }

  /** A batch waits here for milliseconds, and has counted as a use of the partition. */
  idleUntilMs(): number {
    return Number.POSITIVE_INFINITY;
  }
}

/** The mergers of the partitions that this broker leads. */
export class BatchMergers {
  /** Topics with `flush: interval` have their own rounds, because they must not wait for a sync. */
  readonly rounds: RoundsByFlush;
  readonly #records: RecordCodec;
  readonly #clock: Clock;

  constructor(records: RecordCodec, clock: Clock) {
    this.#clock = clock;
    this.#records = records;
    this.rounds = { batch: new PacedRounds(clock), interval: new PacedRounds(clock) };
  }

  of({ leadership }: Replica): BatchMerger {
    return (
      leadership.find(BatchMerger) ??
      leadership.state(BatchMerger, () => new BatchMerger(leadership, this.#records, this.#clock))
    );
  }
}

const placedAt = (part: AdmittedBatch, { term }: Placed, baseOffset: Offset): void => part.placed(term, baseOffset);

const onDiskAt = (part: AdmittedBatch, { term }: Placed, baseOffset: Offset): void => part.onDisk(term, baseOffset);

const settleAt = (part: AdmittedBatch, { index, term, replicasOnDisk }: Committed, baseOffset: Offset): void =>
  part.settle({ index, term, baseOffset, replicasOnDisk });

/** Calls `visit` with each part, the position of the entry, and the part's own base offset. */
function forEachAt<At extends Placed>(
  parts: readonly AdmittedBatch[],
  entry: At,
  visit: (part: AdmittedBatch, entry: At, baseOffset: Offset) => void,
): void {
  let records = 0;
  for (const part of parts) {
    visit(part, entry, offset(entry.baseOffset + records));
    records += part.proposal.batch.recordCount;
  }
}
