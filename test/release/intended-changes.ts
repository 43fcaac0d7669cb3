import type { Release } from "../support/released-version.ts";

interface IntendedChange {
  /** The beginning of the name of a released test. */
  readonly test: string;
  /** Matches the expected failure, so that the test still reports any other. */
  readonly fails: RegExp;
  readonly reason: string;
}

const LONGER_LINES = {
  fails: /\n1 !== 2\n/,
  reason: "since 0.3.0, a line of 4 MB can be a record, so it fails alone; only a line of 18 MiB ends the input",
};

/**
 * Only a corrected result, a new wording, or a difference between two releases belongs here. Any other failure is a
 * break, and is fixed in the product. A test ends at its expected failure, so a test of a later release, or of today,
 * must check the rest.
 */
export const INTENDED_CHANGES: Readonly<Record<Release, readonly IntendedChange[]>> = {
  "0.1.0": [
    {
      test: "binary bytes without a newline at the end",
      fails: /: 1 record acknowledged in /,
      reason: "since 0.2.0, input is text, here UTF-16, unless --encoding binary is given",
    },
    { test: "a line that never ends ends producing", ...LONGER_LINES },
    {
      test: "every place to begin at is heeded",
      fails: /actual: 'quire: places\/0 has no offset 4 yet; its next record will have offset 3/,
      reason: "wording",
    },
    {
      test: "wrong words are refused",
      fails: /: topik list: quire: there is no command quire topik; did you mean quire topic\?/,
      reason: "wording",
    },
    {
      test: "groups are listed, described, reset and deleted",
      fails: /expression \/behind .*lag +2 records, the oldest is 90 s old/s,
      reason: "wording",
    },
    {
      test: "a produce stream answers each batch in band",
      fails: /^TypeError.*Cannot read properties of undefined \(reading 'records'\)/,
      reason: "since 0.3.0, a leader may merge small compressed batches; their records and offsets stay the same",
    },
  ],
  "0.2.0": [
    { test: "a line that is too long ends produce", ...LONGER_LINES },
    {
      test: "an unknown option gets a suggestion only if",
      fails: /its options are key, .*, tenant, unique, /,
      reason: "wording: the list has the options of 0.3.0",
    },
    {
      test: "an option of another method or of BullMQ",
      fails: /send has no option "attempts"; use retries: /,
      reason: "wording: since 0.3.0, send has retries",
    },
  ],
  "0.3.0": [
    {
      test: "listen refuses handlers and options that it would have to drop",
      fails: /actual: 'undefined',\s+expected: \/share one worker/,
      reason: "applications that started with 0.2.0 start again, with a warning",
    },
    {
      test: "a value of which JSON would keep nothing is refused",
      fails: /: Missing expected exception/,
      reason: "NaN is sent as null again, as in 0.2.0, with a warning",
    },
  ],
  "0.4.0": [],
  "0.5.0": [],
};
