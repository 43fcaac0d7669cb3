/** Why the listener closes a connection. It is a label of a metric. */
export type CloseReason =
  | "malformed"
  | "unsupported"
  | "too_large"
  | "login"
  | "too_many"
  | "too_slow"
  | "idle"
  | "not_ready"
  | "refused"
  | "internal";

/** Closes a connection. The text goes to the log, because not every protocol can send it to the client. */
export class ConnectionRefusal extends Error {
  override name = "ConnectionRefusal";
  readonly reason: CloseReason;

  constructor(reason: CloseReason, message: string) {
    super(message);
    this.reason = reason;
  }
}
