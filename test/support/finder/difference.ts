import type { Mismatch } from "./mismatch.ts";

/**
 * One way in which Quire differs from an original on purpose. `npm run docs` makes a row of the manual from it. Loss,
 * duplication and a silent stall are faults, and never such a row.
 */
export interface Difference<Step = never> {
  /** One or two words. */
  readonly area: string;
  /** What Quire does, and what the original does if that is not evident. Links start at the project's folder. */
  readonly inQuire: string;
  readonly reason: string;
  /**
   * Whether the row explains a mismatch. It should accept nothing else, so it names the field and both values. A row
   * without it describes a case that is not generated.
   */
  readonly covers?: (mismatch: Mismatch<Step>) => boolean;
  /** Whether the brokers' states differ afterwards, which ends the sequence. */
  readonly diverges?: true;
}

/** The export `DIFFERENCES` of `test/PROTOCOL-clients/original/differences.ts`. */
export interface DifferenceList {
  /** The heading in the manual. */
  readonly title: string;
  /** A paragraph that names the original's version and the settings of both sides. */
  readonly introduction: string;
  readonly rows: readonly Difference[];
}
