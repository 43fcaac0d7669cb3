interface IntendedChange {
  /** The beginning of the name of a released test. */
  readonly test: string;
  /** Matches the expected failure, so that the test still reports any other. */
  readonly fails: RegExp;
  readonly reason: string;
}

/**
 * Only a corrected result, a new wording, or a removal that the changelog lists belongs here. Any other failure is a
 * break, and is fixed in the product. A test ends at its expected failure, so today's test must check the rest.
 */
export const INTENDED_CHANGES: readonly IntendedChange[] = [];
