import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import { KIB } from "../../../../base/limits.ts";
import type { Clock } from "../../../../base/ports.ts";
import { resultBytesOf } from "../../../../base/queues/job-results.ts";
import { EntryKind, type Leadership } from "../../../replica/replica-ports.ts";
import { type StepDone, StepWriter } from "../../partition/step-writer.ts";
import { flowStepBytes } from "../flows/flows-port.ts";
import type { StepResult } from "../state/group-steps.ts";
import type { QueueState } from "../state/queue-state.ts";
import { encodeSteps, type QueueStep } from "../state/queue-steps.ts";

export type StepOutcome = StepDone<StepResult>;

/**
 * A step for which nobody waits is held back for this time, so that it shares an entry with other steps. A round of
 * replication costs more than many jobs.
 */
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
const ENTRY_BYTES = 512 * KIB;
/**
 * Further steps wait while the unapplied ones return this many jobs. Each returned job gets a history, and a replica
 * applies all committed entries in one turn. The lost leases of a large backlog would stop the brokers for seconds.
 */
const RETURNING_JOBS_MAX = 4_000;

const offsetsIn = (step: QueueStep): number => ("offsets" in step ? (step.offsets?.length ?? 0) : 0);

/** Returns the number of jobs that a step makes available again. A settlement without offsets ends its whole lease. */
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

/** Writes the steps of the queue groups of one partition. A step fails only if the leadership ends. */
export class QueueWriter extends StepWriter<QueueStep, StepResult> {
  readonly #clock: Clock;
  /**
   * The monotonic times at which the oldest lingering step was added, and at which the last two batches were proposed.
   */
  #addedMs = 0;
  #lastBatchMs = Number.NEGATIVE_INFINITY;
  #previousBatchMs = Number.NEGATIVE_INFINITY;

  constructor(leadership: Pick<Leadership, "isLed" | "propose">, state: QueueState, clock: Clock, resumed: () => void) {
    super(leadership, clock, {
      kind: EntryKind.queueSteps,
      encode: encodeSteps,
      results: () => state.results,
      sizeOf: bytesAtMost,
      entrySize: ENTRY_BYTES,
      window: { weight: RETURNING_JOBS_MAX, weightOf: (step) => returnedBy(step, state) },
      resumed,
    });
    this.#clock = clock;
  }

  /** Like `add`, for a step that may wait up to `BUSY_LINGER_MS`. */
  addLater(step: QueueStep, done?: StepOutcome): void {
    if (!this.isLingering) this.#addedMs = this.#clock.monotonicMs();
    this.linger(step, this.#addedMs - this.#previousBatchMs < BUSY_LINGER_MS ? BUSY_LINGER_MS : LINGER_MS, done);
  }

  /** Must be called after a batch was proposed, and not while an entry is applied. */
  batchProposed(): void {
    this.#previousBatchMs = this.#lastBatchMs;
    this.#lastBatchMs = this.#clock.monotonicMs();
    const waitedMs = this.#lastBatchMs - this.#addedMs;
    if (waitedMs < LINGER_MS) return;
    if (waitedMs >= FEW_LINGER_MS || sumOf(this.waiting, offsetsIn) >= FEW_OFFSETS) this.proposeNow();
  }
}
