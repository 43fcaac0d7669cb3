import { InFlightMap } from "../../../../base/algorithms/in-flight-map.js";
import { sumOf } from "../../../../base/algorithms/sum-of.js";
import { QuireError } from "../../../../base/errors.js";
import { KIB } from "../../../../base/limits.js";
import type { Clock, Timer } from "../../../../base/ports.js";
import { resultBytesOf } from "../../../../base/queues/job-results.js";
import { EntryKind, type Replica } from "../../../replica/replica-ports.js";
import { flowStepBytes } from "../flows/flows-port.js";
import type { StepResult } from "../state/group-steps.js";
import type { QueueState } from "../state/queue-state.js";
import { encodeSteps, type QueueStep } from "../state/queue-steps.js";

export type StepOutcome = (outcome: StepResult | Error) => void;

interface WriterServices {
  readonly clock: Clock;
  readonly view: { readonly featureLevel: number };
}

interface Pending {
  readonly step: QueueStep;
  readonly done: StepOutcome | undefined;
}

/** A step for which nobody waits is held back for this time, so that it shares an entry with other steps. */
const LINGER_MS = 20;
/**
 * While batches arrive more often than this, the step then waits for the next batch, up to this time in all. It shares
 * that batch's messages and syncs.
 */
const BUSY_LINGER_MS = 150;
/**
 * Steps for fewer offsets than this let batches pass for `FEW_LINGER_MS`. Their entry would slow down the job in that
 * batch, and a failover repeats few jobs.
 */
const FEW_OFFSETS = 32;
const FEW_LINGER_MS = 100;
/** The pause after a refusal. A leader refuses entries while it tries to transfer its leadership, which may fail. */
const RETRY_MS = 20;
/** The approximate maximum size of an entry. */
const ENTRY_BYTES = 512 * KIB;
/**
 * Further steps wait while the unapplied ones return this many jobs. Each returned job gets a history, and a replica
 * applies all committed entries in one turn. The lost leases of a large backlog would stop the brokers for seconds.
 */
const RETURNING_JOBS_MAX = 4_000;

const offsetsIn = (step: QueueStep): number => ("offsets" in step ? (step.offsets?.length ?? 0) : 0);

/** A settlement without offsets ends its whole lease. */
function returnedBy(step: QueueStep, { groups }: QueueState): number {
  if (step.kind !== "settle" || step.ending === "done") return 0;
  return step.offsets?.length ?? groups.get(step.group)?.leases.get(step.lease)?.size ?? 0;
}

const bytesAtMost = (step: QueueStep): number =>
  (step.kind === "grant" && step.retries !== undefined ? 80 : 32) * offsetsIn(step) +
  ("error" in step ? 6 * (step.error?.length ?? 0) : 0) +
  (step.kind === "settle" ? resultBytesOf(step) : 0) +
  (step.kind === "flow-ends" ? flowStepBytes(step.ends) : 0) +
  (step.kind === "flow-mark" ? 80 * step.jobs.length : 0) +
  ("rows" in step ? step.rows.length : 0) +
  256;

/** Proposes the steps of one partition in order, many in one entry. A step fails only if the leadership ends. */
export class StepWriter {
  readonly #replica: Pick<Replica, "propose">;
  readonly #state: QueueState;
  readonly #clock: Clock;
  readonly #view: WriterServices["view"];
  readonly #resumed: () => void;
  #pending: Pending[] = [];
  readonly #proposed = new InFlightMap<number, readonly Pending[]>();
  #proposals = 0;
  /** The number of jobs that the proposed steps return, and whether pending steps wait for that reason. */
  #returning = 0;
  #isHeldBack = false;
  #timer: Timer | undefined;
  /**
   * The monotonic times at which the oldest pending step was added, and at which the last two batches were proposed.
   */
  #addedMs = 0;
  #lastBatchMs = Number.NEGATIVE_INFINITY;
  #previousBatchMs = Number.NEGATIVE_INFINITY;
  #isScheduled = false;
  #isStalled = false;
  #closed: Error | undefined;

  constructor(
    replica: Pick<Replica, "propose">,
    state: QueueState,
    { clock, view }: WriterServices,
    resumed: () => void,
  ) {
    this.#replica = replica;
    this.#state = state;
    this.#clock = clock;
    this.#view = view;
    this.#resumed = resumed;
  }

  /** Whether the replica refuses entries at the moment. */
  get isStalled(): boolean {
    return this.#isStalled;
  }

  get unapplied(): QueueStep[] {
    return [...this.#proposed.values(), this.#pending].flat().map(({ step }) => step);
  }

  /**
   * Proposes the step at the end of this turn of the event loop, unless it must wait for `RETURNING_JOBS_MAX`. `done`
   * may be called while an entry is applied.
   */
  add(step: QueueStep, done?: StepOutcome): void {
    if (this.#push(step, done)) this.hurry();
  }

  /** Proposes the lingering steps at the end of this turn of the event loop. */
  hurry(): void {
    if (this.#pending.length === 0 || this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.soon(() => {
      this.#isScheduled = false;
      this.#flush();
    });
  }

  /** Like `add`, for a step that may wait up to `BUSY_LINGER_MS`. */
  addLater(step: QueueStep, done?: StepOutcome): void {
    if (!this.#push(step, done) || this.#timer !== undefined) return;
    this.#addedMs = this.#clock.monotonicMs();
    const isBusy = this.#addedMs - this.#previousBatchMs < BUSY_LINGER_MS;
    this.#timer = this.#clock.after(isBusy ? BUSY_LINGER_MS : LINGER_MS, () => this.#flush());
  }

  /** Must be called after a batch was proposed, and not while an entry is applied. */
  batchProposed(): void {
    this.#previousBatchMs = this.#lastBatchMs;
    this.#lastBatchMs = this.#clock.monotonicMs();
    const waitedMs = this.#lastBatchMs - this.#addedMs;
    if (waitedMs < LINGER_MS) return;
    if (waitedMs >= FEW_LINGER_MS || this.#pending.reduce((sum, { step }) => sum + offsetsIn(step), 0) >= FEW_OFFSETS)
      this.#flush();
  }

  /** Resolves when the step is applied. */
  write(step: QueueStep): Promise<StepResult> {
    return new Promise((resolve, reject) =>
      this.add(step, (outcome) => (outcome instanceof Error ? reject(outcome) : resolve(outcome))),
    );
  }

  /**
   * Proposes all pending steps now. Must not be called while an entry is applied, because the replica would then refuse
   * them only later.
   */
  flush(): void {
    this.#flush(Number.POSITIVE_INFINITY);
  }

  close(error: Error): void {
    this.#closed = error;
    this.#timer?.cancel();
    for (const { done } of this.#pending.splice(0)) done?.(error);
  }

  #flush(returningMax = RETURNING_JOBS_MAX): void {
    if (this.#isStalled) return;
    this.#timer?.cancel();
    this.#timer = undefined;
    let room = returningMax - this.#returning;
    while (this.#pending.length > 0 && !this.#isStalled && room > 0) {
      let count = 0;
      for (let bytes = 0; count < this.#pending.length && bytes < ENTRY_BYTES && room > 0; count++) {
        const { step } = this.#pending[count] as Pending;
        bytes += bytesAtMost(step);
        room -= returnedBy(step, this.#state);
      }
      this.#propose(this.#pending.splice(0, count));
    }
    this.#isHeldBack = this.#pending.length > 0 && !this.#isStalled;
    // The replica may have applied the steps within the call.
    if (this.#isHeldBack && this.#returning < returningMax) this.hurry();
  }

  #push(step: QueueStep, done: StepOutcome | undefined): boolean {
    if (this.#closed === undefined) this.#pending.push({ step, done });
    else done?.(this.#closed);
    return this.#closed === undefined;
  }

  #propose(steps: readonly Pending[]): void {
    const proposal = this.#proposals++;
    const returned = sumOf(steps, ({ step }) => returnedBy(step, this.#state));
    this.#proposed.set(proposal, steps);
    this.#returning += returned;
    this.#replica.propose(
      {
        kind: EntryKind.queueSteps,
        body: encodeSteps(
          steps.map(({ step }) => step),
          this.#view.featureLevel,
        ),
      },
      (outcome) => {
        this.#proposed.delete(proposal);
        this.#returning -= returned;
        if (this.#isHeldBack) this.hurry();
        const isRefused = outcome instanceof QuireError && outcome.reason !== "WRITE_OUTCOME_UNKNOWN";
        if (isRefused && this.#closed === undefined) return this.#retry(steps);
        const { results } = this.#state;
        steps.forEach(({ done }, at) => done?.(outcome instanceof Error ? outcome : (results[at] as StepResult)));
      },
    );
  }

  #retry(steps: readonly Pending[]): void {
    this.#pending = [...steps, ...this.#pending];
    this.#isStalled = true;
    this.#timer?.cancel();
    this.#timer = this.#clock.after(RETRY_MS, () => {
      this.#isStalled = false;
      this.#flush();
      if (!this.#isStalled) this.#resumed();
    });
  }
}
