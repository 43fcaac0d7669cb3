/** The number of evidence lines in a report, and of characters in a line. With them a report fits on a screen. */
const EVIDENCE_LINES_MAX = 40;
const LINE_CHARACTERS_MAX = 200;

export interface ViolationDetails {
  readonly invariant: string;
  /** The partition, replica set or value that violates the invariant. */
  readonly subject: string;
  readonly expected: string;
  readonly actual: string;
  /** Observations of the subject, oldest first. The report contains the newest ones. */
  readonly evidence: readonly string[];
}

/** A violation without its subject. */
export type Problem = Pick<ViolationDetails, "invariant" | "expected" | "actual">;

/**
 * The violation of an invariant. Its report shows what was expected, what happened instead, and the last observations
 * of the subject.
 */
export class Violation extends Error {
  override name = "Violation";
  readonly invariant: string;
  readonly subject: string;
  readonly expected: string;
  readonly actual: string;
  readonly evidence: readonly string[];

  constructor({ invariant, subject, expected, actual, evidence }: ViolationDetails) {
    super([`${invariant}: ${subject}`, `expected: ${expected}`, `actual:   ${actual}`].map(clipped).join("\n"));
    this.invariant = invariant;
    this.subject = subject;
    this.expected = expected;
    this.actual = actual;
    this.evidence = evidence.slice(-EVIDENCE_LINES_MAX).map(clipped);
  }

  report(): string {
    return [
      this.message,
      ...(this.evidence.length > 0 ? ["last observations:"] : []),
      ...this.evidence.map((line) => `  ${line}`),
    ].join("\n");
  }
}

function clipped(text: string): string {
  const line = text.replaceAll("\n", " ");
  return line.length <= LINE_CHARACTERS_MAX ? line : `${line.slice(0, LINE_CHARACTERS_MAX - 1)}…`;
}

export const unexpectedError = (thrown: unknown): Violation => {
  const error = thrown instanceof Error ? thrown : new Error(String(thrown));
  return new Violation({
    invariant: "no unexpected error occurs",
    subject: error.name,
    expected: "success or a QuireError",
    actual: error.message,
    evidence: (error.stack ?? "").split("\n").slice(1, 12),
  });
};

/** Reports a violation to a checker's owner, who knows its subject. */
export type Complain = (invariant: string, actual: string) => void;

/** A violation without evidence. */
export const violation = (invariant: string, subject: string, expected: string, actual: string): Violation =>
  new Violation({ invariant, subject, expected, actual, evidence: [] });
