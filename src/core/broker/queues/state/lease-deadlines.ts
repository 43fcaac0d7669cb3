/** A deadline as the log stores it. */
export interface Deadline {
  /** In the time by which jobs are due; 0 if that was unknown. */
  readonly untilMs: number;
  /** The time that was left when the deadline was set. It bounds the effect of a wrong clock. */
  readonly forMs: number;
}

/**
 * A request for jobs that a client repeats with the same `id` if it has got no answer. `call` differs for each
 * repetition.
 */
export interface Attempt {
  readonly id: string;
  readonly call: string;
  /** Sorts the calls in the order in which the client has sent them. Equal texts leave the order open. */
  readonly sentAt: string;
}

/** The deadlines of a lease that no worker renews. */
export interface LeaseDeadlines extends Deadline {
  readonly attempt?: Attempt | undefined;
  /** The jobs whose deadline was changed, by offset. */
  readonly changed?: Readonly<Record<number, Deadline>>;
}

/** Changes the deadline of jobs in such a lease. They stay in it, so a repeated request succeeds. */
export interface DeadlineStep extends Deadline {
  readonly kind: "deadline";
  readonly group: number;
  readonly lease: number;
  readonly offsets: readonly number[];
}
