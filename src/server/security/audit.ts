import type { Caller } from "../../base/call-context.ts";

/** One line of the audit log. It never contains a secret or a record. */
export interface AuditEvent {
  readonly event: "login" | "login-refused" | "denied" | "change";
  readonly caller: Caller;
  /** Further fields of the line, such as the method and its object. */
  readonly fields: Readonly<Record<string, unknown>>;
}

export type Audit = (event: AuditEvent) => void;

/** @param outcome `OK`, or the reason of the error */
export const changeEvent = (caller: Caller, method: string, object: object, outcome: string): AuditEvent => ({
  event: "change",
  caller,
  fields: { method, object, outcome },
});
