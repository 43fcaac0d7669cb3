import { InFlightMap } from "../../../base/algorithms/in-flight-map.ts";
import { QuireError } from "../../../base/errors.ts";
import type { Clock, Timer } from "../../../base/ports.ts";
import type { EntryKindCode } from "../../../base/records/entry-kind.ts";
import type { Committed, Leadership } from "../../replica/replica-ports.ts";

/** May be called while an entry is applied. */
export type StepDone<Result> = (outcome: Result | Error) => void;

export interface StepWriterOptions<Step, Result> {
  readonly kind: EntryKindCode;
  readonly encode: (steps: readonly Step[]) => Buffer;
  /** Returns a result for each step. Called directly after their entry was applied, and before the next one is. */
  readonly results: (steps: readonly Step[], entry: Committed) => readonly Result[];
  readonly sizeOf: (step: Step) => number;
  /** An entry exceeds this size only if it has a single step. */
  readonly entrySize: number;
  /** With true, an entry is proposed only after the outcome of the one before it. */
  readonly isOneAtATime?: boolean;
  /** Steps wait while the proposed ones have this much weight. */
  readonly window?: { readonly weight: number; readonly weightOf: (step: Step) => number };
  /** Chooses the moment of a proposal. By default it is the end of this turn of the event loop. */
  readonly schedule?: (propose: () => void) => void;
  /** Gets the steps of an entry that leaves none waiting. The steps that it adds end this entry. */
  readonly completing?: (steps: readonly Step[]) => void;
  /** If present, refused steps are repeated during the term, and this is called when the replica accepts them. */
  readonly resumed?: () => void;
}

interface Waiting<Step, Result> {
  readonly step: Step;
  readonly done: StepDone<Result> | undefined;
}

/** The pause after a refusal. A leader refuses entries while it tries to transfer its leadership, which may fail. */
const RETRY_MS = 20;

/** Proposes the steps of a feature in their order, many in one entry, and returns their results. Serves one term. */
export class StepWriter<Step, Result> {
  readonly #leadership: Pick<Leadership, "isLed" | "propose">;
  readonly #clock: Pick<Clock, "soon" | "after">;
  readonly #options: StepWriterOptions<Step, Result>;
  #waiting: Waiting<Step, Result>[] = [];
  readonly #proposed = new InFlightMap<number, readonly Waiting<Step, Result>[]>();
  #proposals = 0;
  #proposedWeight = 0;
  #holds = 0;
  /** Ends the lingering, or the pause after a refusal. */
  #timer: Timer | undefined;
  /** Whether the waiting steps linger no longer. */
  #isDue = false;
  #isScheduled = false;
  #isStalled = false;
  #closed: Error | undefined;

  constructor(
    leadership: Pick<Leadership, "isLed" | "propose">,
    clock: Pick<Clock, "soon" | "after">,
    options: StepWriterOptions<Step, Result>,
  ) {
    this.#leadership = leadership;
    this.#clock = clock;
    this.#options = options;
  }

  /** Whether the replica refuses entries at the moment. */
  get isStalled(): boolean {
    return this.#isStalled;
  }

  get isLingering(): boolean {
    return this.#timer !== undefined;
  }

  get waiting(): Step[] {
    return this.#waiting.map(({ step }) => step);
  }

  get unapplied(): Step[] {
    return [...this.#proposed.values(), this.#waiting].flat().map(({ step }) => step);
  }

  add(step: Step, done?: StepDone<Result>): void {
    if (this.#push(step, done)) this.hurry();
  }

  /** Like `add`, but the step waits up to `lingerMs` for others. An entry costs more than many steps. */
  linger(step: Step, lingerMs: number, done?: StepDone<Result>): void {
    if (!this.#push(step, done)) return;
    this.#timer ??= this.#clock.after(lingerMs, () => {
      this.#timer = undefined;
      if (this.#options.schedule === undefined) this.proposeNow();
      else this.hurry();
    });
  }

  /** Resolves when the step is applied. */
  write(step: Step): Promise<Result> {
    return new Promise((resolve, reject) =>
      this.add(step, (outcome) => (outcome instanceof Error ? reject(outcome) : resolve(outcome))),
    );
  }

  /** Returns false if the step is already proposed. Otherwise it gets no outcome. */
  withdraw(step: Step): boolean {
    const at = this.#waiting.findIndex((waiting) => waiting.step === step);
    if (at >= 0) this.#waiting.splice(at, 1);
    return at >= 0;
  }

  /** Ends the lingering of the waiting steps. */
  hurry(): void {
    this.#isDue = this.#waiting.length > 0;
    if (!this.#isDue || this.#isScheduled || !this.#mayPropose) return;
    this.#isScheduled = true;
    if (this.#options.schedule === undefined) this.#clock.soon(this.#proposeScheduled);
    else this.#options.schedule(this.#proposeScheduled);
  }

  /**
   * Proposes the steps for which the window has room. Must not be called while an entry is applied, because the replica
   * would then refuse them only later.
   */
  proposeNow(weightMax = this.#options.window?.weight ?? Number.POSITIVE_INFINITY): void {
    if (!this.#mayPropose) return;
    this.#timer?.cancel();
    this.#timer = undefined;
    for (let room = weightMax - this.#proposedWeight; this.#waiting.length > 0 && this.#mayPropose && room > 0;)
      room -= this.#proposeEntry(room);
    this.#isDue = this.#waiting.length > 0;
    // The replica may have applied the steps within the call.
    if (this.#isDue && this.#proposedWeight < weightMax) this.hurry();
  }

  /** Like `proposeNow`, for all steps. They then precede the steps that other writers of this log get later. */
  flush(): void {
    this.proposeNow(Number.POSITIVE_INFINITY);
  }

  /** Proposes nothing until the returned function is called. */
  hold(): () => void {
    this.#holds += 1;
    return () => {
      this.#holds -= 1;
      if (this.#isDue) this.hurry();
    };
  }

  /** Fails the waiting steps, and all later ones. */
  close(why: Error): void {
    this.#closed = why;
    this.#timer?.cancel();
    for (const { done } of this.#waiting.splice(0)) done?.(why);
  }

  readonly #proposeScheduled = (): void => {
    this.#isScheduled = false;
    this.proposeNow();
  };

  get #mayPropose(): boolean {
    return !this.#isStalled && this.#holds === 0 && !(this.#options.isOneAtATime && this.#proposed.size > 0);
  }

  #push(step: Step, done: StepDone<Result> | undefined): boolean {
    if (this.#closed === undefined) this.#waiting.push({ step, done });
    else done?.(this.#closed);
    return this.#closed === undefined;
  }

  /** Returns the weight of the entry. */
  #proposeEntry(room: number): number {
    const { kind, encode, results, sizeOf, entrySize, window, completing } = this.#options;
    let count = 0;
    let size = 0;
    let weight = 0;
    for (const { step } of this.#waiting) {
      size += sizeOf(step);
      if (count > 0 && (size > entrySize || weight >= room)) break;
      weight += window?.weightOf(step) ?? 0;
      count += 1;
    }
    const proposal = this.#proposals++;
    const entry = this.#waiting.splice(0, count);
    this.#proposed.set(proposal, entry);
    this.#proposedWeight += weight;
    if (completing !== undefined && this.#waiting.length === 0) {
      completing(entry.map(({ step }) => step));
      entry.push(...this.#waiting.splice(0));
    }
    this.#isDue = this.#waiting.length > 0;
    const steps = entry.map(({ step }) => step);
    this.#leadership.propose({ kind, body: encode(steps) }, (outcome) => {
      this.#proposed.delete(proposal);
      this.#proposedWeight -= weight;
      if (!(outcome instanceof Error)) {
        const all = results(steps, outcome);
        entry.forEach(({ done }, at) => done?.(all[at] as Result));
      } else if (this.#mayRepeat(outcome)) this.#repeat(entry);
      else for (const { done } of entry) done?.(outcome);
      if (this.#isDue) this.hurry();
    });
    return weight;
  }

  #mayRepeat(error: Error): boolean {
    const isRefused = error instanceof QuireError && error.reason !== "WRITE_OUTCOME_UNKNOWN";
    return isRefused && this.#options.resumed !== undefined && this.#closed === undefined && this.#leadership.isLed;
  }

  #repeat(entry: readonly Waiting<Step, Result>[]): void {
    this.#waiting = [...entry, ...this.#waiting];
    this.#isStalled = true;
    this.#timer?.cancel();
    this.#timer = this.#clock.after(RETRY_MS, () => {
      this.#isStalled = false;
      this.proposeNow();
      if (!this.#isStalled) this.#options.resumed?.();
    });
  }
}
