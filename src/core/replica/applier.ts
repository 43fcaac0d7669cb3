import type { Slots } from "../../base/algorithms/slots.ts";
import { assert } from "../../base/assert.ts";
import { QuireError } from "../../base/errors.ts";
import { indexPlus, type LogIndex, type Offset, type Term } from "../../base/ids.ts";
import { KIB, MIB } from "../../base/limits.ts";
import { endOffsetOf } from "../../base/records/frame.ts";
import { type Configuration, EntryKind } from "../consensus/types.ts";
import type { Frame, Log } from "../storage/log.ts";
import { decodeConfiguration } from "./configuration-codec.ts";
import type { StateMachine } from "./replica-ports.ts";

/** The maximum size of the frames that are taken from memory at a time. */
const CACHED_BYTES_MAX = 4 * MIB;
/**
 * The maximum size of one read from disk, unless a single frame is larger. Omitted bodies of record batches do not
 * count (`StateMachine.detail`).
 */
const READ_BYTES_MAX = 128 * KIB;

export interface ApplierOptions {
  readonly log: Pick<Log, "readCached" | "read">;
  readonly machine: StateMachine;
  /** Limits the concurrent reads from disk of all replicas that share these slots. */
  readonly reads: Slots;
  /** The snapshot from which `machine` was restored. */
  readonly restoredFrom: {
    readonly index: LogIndex;
    readonly nextOffset: Offset;
    readonly configuration: Configuration;
  };
  readonly applied: (frame: Frame) => void;
  /** Called after one or more entries were applied, once for all of them. */
  readonly advanced: () => void;
  readonly failed: (error: Error) => void;
}

/**
 * Applies committed entries in log order, each exactly once. Recent entries come from memory and are applied
 * immediately. Older ones are read from disk and applied in small parts, so that catching up never blocks the event
 * loop for long.
 */
export class Applier {
  readonly #options: ApplierOptions;
  #appliedIndex: LogIndex;
  #appliedTerm: Term | undefined;
  #nextOffset: Offset;
  #configuration: Configuration;
  /** The log index through which entries are committed and can be applied. */
  #target: LogIndex;
  /**
   * Entries are being read or applied. If `#target` rises in the meantime, the additional entries are applied
   * afterwards.
   */
  #isBusy = false;
  #isPaused = false;
  #isStopped = false;

  constructor(options: ApplierOptions) {
    this.#options = options;
    const { index, nextOffset, configuration } = options.restoredFrom;
    this.#appliedIndex = index;
    this.#nextOffset = nextOffset;
    this.#configuration = configuration;
    this.#target = index;
  }

  get appliedIndex(): LogIndex {
    return this.#appliedIndex;
  }

  /** The term of the last applied entry. Undefined until an entry after the restored snapshot is applied. */
  get appliedTerm(): Term | undefined {
    return this.#appliedTerm;
  }

  /** The offset after the last applied record. */
  get nextOffset(): Offset {
    return this.#nextOffset;
  }

  /** The last applied configuration. A snapshot at `appliedIndex` contains it. */
  get configuration(): Configuration {
    return this.#configuration;
  }

  applyThrough(index: LogIndex): void {
    if (index > this.#target) this.#target = index;
    this.#pump();
  }

  /** Stops applying entries until `restored` is called, because log and state are being replaced. */
  pause(): void {
    this.#isPaused = true;
  }

  /** Continues after a snapshot at log index `at` has replaced log and state. */
  restored(at: LogIndex, nextOffset: Offset, configuration: Configuration): void {
    assert(
      at >= this.#appliedIndex && nextOffset >= this.#nextOffset,
      () => `a snapshot at ${at} is older than the state, which has applied entry ${this.#appliedIndex}`,
    );
    this.#appliedIndex = at;
    this.#appliedTerm = undefined;
    this.#nextOffset = nextOffset;
    this.#configuration = configuration;
    if (at > this.#target) this.#target = at;
    this.#isPaused = false;
    this.#pump();
  }

  stop(): void {
    this.#isStopped = true;
  }

  #mayApply(): boolean {
    return !this.#isStopped && !this.#isPaused;
  }

  #pump(): void {
    if (this.#isBusy) return;
    this.#isBusy = true;
    while (this.#mayApply() && this.#appliedIndex < this.#target) {
      const from = indexPlus(this.#appliedIndex, 1);
      const frames = this.#options.log.readCached(from, this.#target, CACHED_BYTES_MAX, this.#options.machine.detail);
      if (frames === undefined) {
        this.#readThenPump(from);
        return;
      }
      this.#apply(frames);
    }
    this.#isBusy = false;
  }

  #readThenPump(from: LogIndex): void {
    const { failed } = this.#options;
    // If a snapshot was installed during the read, the entries that were read are no longer the next ones to apply.
    const isNext = (): boolean => this.#mayApply() && from === this.#appliedIndex + 1;
    this.#read(from).then(
      (frames) => {
        if (isNext()) this.#apply(frames);
        this.#isBusy = false;
        this.#pump();
      },
      (error: Error) => {
        this.#isBusy = false;
        if (isNext()) failed(error);
        else this.#pump();
      },
    );
  }

  async #read(from: LogIndex): Promise<readonly Frame[]> {
    const { log, machine, reads } = this.#options;
    const turn = reads.acquire();
    if (turn !== undefined) await turn;
    try {
      return this.#mayApply() ? await log.read(from, this.#target, READ_BYTES_MAX, machine.detail) : [];
    } finally {
      reads.release();
    }
  }

  #apply(frames: readonly Frame[]): void {
    for (const frame of frames) {
      if (!this.#mayApply()) return;
      assert(
        frame.index === this.#appliedIndex + 1,
        () => `entry ${frame.index} is applied after ${this.#appliedIndex}`,
      );
      assert(
        frame.baseOffset === this.#nextOffset,
        () => `entry ${frame.index} begins at offset ${frame.baseOffset}; the next offset is ${this.#nextOffset}`,
      );
      try {
        if (frame.kind === EntryKind.configuration) this.#configuration = decodeConfiguration(frame.body);
        this.#options.machine.apply(frame);
      } catch (error) {
        // A `QuireError` means that this build cannot apply the entry, for example because a newer release wrote it.
        // Then the replica stops. Any other error is a bug.
        if (!(error instanceof QuireError)) throw error;
        this.#isStopped = true;
        this.#options.failed(error);
        return;
      }
      this.#appliedIndex = frame.index;
      this.#appliedTerm = frame.term;
      this.#nextOffset = endOffsetOf(frame);
      this.#options.applied(frame);
    }
    this.#options.advanced();
  }
}
