/**
 * A line that the console adds to the audit log of its broker. Brokers audit administrative requests themselves, but
 * cannot tell a record that a person sends by hand from the records of programs.
 */
export interface ConsoleChange {
  /** Empty for an anonymous browser. */
  readonly user: string;
  /** The browser's address. */
  readonly address: string;
  readonly method: string;
  /** Never contains a secret or a record. */
  readonly object: object;
  /** `OK`, or the reason of the error. */
  readonly outcome: string;
}

export type AuditChange = (change: ConsoleChange) => void;
