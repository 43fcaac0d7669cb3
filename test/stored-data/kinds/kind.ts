import type { ConnectOptions, Quire } from "../../../src/client/index.ts";
import type { Addresses } from "../addresses.ts";

/** The addresses of one broker, and a client. */
export interface Site extends Addresses {
  readonly quire: Quire;
  /** Creates another client of the same release. The caller closes it. */
  connect(options?: Omit<ConnectOptions, "brokers">): Promise<Quire>;
}

/** A cluster of an earlier release during one round of writes. */
export interface OldSite extends Site {
  /** Counts from 0 through the whole history of a sample. */
  readonly round: number;
  /** The cluster's feature level. */
  readonly level: number;
  /** Whether the brokers end after this round, so that work can stay unfinished. */
  readonly isLast: boolean;
  /** Runs the release's command line against the cluster. Paths are relative to the sample. */
  run(...args: string[]): Promise<void>;
}

/** Today's brokers with the state of a sample. */
export interface NewSite extends Site {
  /** Whether the state comes from a backup, which lacks some of it. */
  readonly isRestored: boolean;
}

/**
 * One kind of stored state. The samples have its notes as JSON, so `check` must understand those of every sample.
 * `visible-state.ts` compares what clients can list and read, and `check` proves the rest by using it.
 */
export interface Kind<Note> {
  /** The feature level from which the generator writes it. */
  readonly level: number;
  /** Creates what all rounds use. */
  prepare?(site: OldSite): Promise<unknown>;
  /** Adds state, and returns what `check` must know about it. */
  write(site: OldSite): Promise<Note>;
  /** Gets a note from each round. Absent if the visible state has everything. */
  check?(site: NewSite, notes: readonly Note[]): Promise<void>;
}

export const HOUR_MS = 3_600_000;
/** The longest life of a transaction. */
export const TRANSACTION_MS = 900_000;
/** The next 29th of February. */
export const RARELY = "0 0 29 2 *";
