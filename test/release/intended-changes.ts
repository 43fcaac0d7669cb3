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
export const INTENDED_CHANGES: readonly IntendedChange[] = [
  {
    test: "a compacted topic is not created in a cluster whose brokers would ignore the setting",
    fails: /strictly unequal to: 0/,
    reason: "its fake broker has level 11 here, because clusters below that level are refused altogether",
  },
  {
    test: "a broker that ignores filters delivers no record",
    fails: /Missing expected rejection/,
    reason: "only brokers below level 11 ignore filters, and their clusters are refused altogether",
  },
  {
    test: "a server starts with handlers and options that it has to ignore",
    fails: /share one worker, but differ in retries/,
    reason: "such a Nest application is refused; the warning only served those of 0.2.0",
  },
  {
    test: "NaN, Infinity and an invalid Date are sent as null",
    fails: /the number NaN cannot be written as JSON/,
    reason: "these values are refused; the warning only served programs of 0.2.0",
  },
  {
    test: "with QUIRE_JSON_STRINGS=raw",
    fails: /QUIRE_JSON_STRINGS=raw is not supported/,
    reason: "the variable is removed",
  },
];
