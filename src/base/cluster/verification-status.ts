/** The state of the slow cycle in which a broker reads all its stored data, and repairs damage. */

/** One pass over all data of a broker. Times are in milliseconds since 1970. */
export interface VerificationCycle {
  /** Counts the cycles of the broker's data folder, from 1. */
  readonly number: number;
  readonly beganMs: number;
  /** 0 while the cycle runs. */
  readonly endedMs: number;
  /** The size of the broker's replicas when the cycle began. */
  readonly expectedBytes: number;
  readonly readBytes: number;
  /** The number of damaged files and databases that were repaired since the previous cycle ended. */
  readonly repairedFiles: number;
  /** The number of replicas that could not be read, for example because they had stopped after a failed write. */
  readonly skippedReplicas: number;
}

export interface VerificationStatus {
  /** Missing while no cycle runs. */
  readonly running?: VerificationCycle | undefined;
  /** The last complete cycle. Missing before the first one has ended. */
  readonly last?: VerificationCycle | undefined;
  /** The time at which the next cycle is due. 0 if cycles run only on request. */
  readonly nextMs: number;
  /** Whether no cycle has ended for twice `verify.periodMs` and an hour. */
  readonly overdue: boolean;
  /** The number of files that are damaged now, and that the broker could not repair yet. */
  readonly damagedFiles: number;
}

/** A file with damage that its broker could not repair yet. */
export interface DamagedFile {
  /** Empty for the cluster metadata and for the database. */
  readonly topic: string;
  readonly partition: number;
  /** The path within the data folder. */
  readonly path: string;
  /** The records that may be unreadable. The range is empty if there are none. */
  readonly startOffset: number;
  readonly endOffset: number;
  /** Why the file is not repaired. */
  readonly obstacle: string;
}

/** The cycle that will have read everything after a request for it. */
export interface RequestedVerification {
  readonly nodeId: number;
  /** The `number` of the cycle; 0 if the broker did not accept the request. */
  readonly cycle: number;
  /** The reason why it did not, or empty. */
  readonly error: string;
}
