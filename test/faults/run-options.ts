export interface RunOptions {
  /** The folder for disk images and broker logs. */
  readonly folder: string;
  readonly brokers: number;
  readonly seed: number;
  /** The duration of random faults. Undefined: each fault once. */
  readonly minutes: number | undefined;
  /** Selects the faults with this in their name. */
  readonly only: string;
  readonly stopAtFailure: boolean;
  /** Multiplies all time limits. */
  readonly patience: number;
  /** Whether other programs take most of the CPU and the disk. */
  readonly isStarved: boolean;
}

/** The name by which `only` selects the run of `replacement-run.ts`. */
export const REPLACEMENT = "replacement of all brokers";

/** The name by which `only` selects the run of `machines-run.ts`. */
export const MACHINES = "machines of four processes";

/** `only` selects the run of `sick-run.ts` if it begins with this. A colon and a selection of faults may follow. */
export const SICK_BROKER = "sick broker";

/** The names by which `only` selects the loops of `kill-loops`. */
export const KILL_LOOPS = [
  "kill loop of consumers",
  "kill loop of queues",
  "kill loop of transfers",
  "kill loop of word count",
  "kill loop of growth",
] as const;
