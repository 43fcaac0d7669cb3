/** The types of the table in `method-table.ts`. */
import type { Permission } from "../../../base/access/access.js";
import type { Caller } from "../../../base/call-context.js";
import type { BidiMethod } from "../../../wire/method.js";
import type { Lookup } from "./needs.js";

/** Returns the permissions that a request or a step needs. The request is decoded, but its fields are not checked yet. */
export type Needs<Request> = (request: Request, lookup: Lookup, caller: Caller) => readonly Permission[];

/** The row of a unary method or a server stream. */
export interface CallRow<Request> {
  readonly needs: Needs<Request>;
  /** Whether the call can last long. It then ends when one of its permissions is withdrawn, or its credential is revoked. */
  readonly waits?: boolean;
  /** Returns the fields for the audit log if the request is an administrative change. They never include a secret or a record. */
  readonly change?: (request: Request) => object | undefined;
  /** Returns further fields for the audit log, from the answer to a successful change. */
  readonly changed?: (answer: never) => object;
}

/** The row of a bidirectional stream, with an entry for each field of its request message. The handler of the stream applies them. */
export interface StreamRow {
  readonly steps: Readonly<Record<string, Needs<never> | "follows">>;
}

/**
 * The row of a server stream, or a step of a bidirectional stream, whose handler passes `stream.session` to `routing/streams`. Those functions check permissions
 * and charge quotas. The pipeline only logs the caller in and counts its connection, unless `method-usage.ts` lists the method.
 */
export const bySession = { needs: (): readonly Permission[] => [] };

export type ServiceRows<Service> = {
  readonly [Name in keyof Service]: Service[Name] extends BidiMethod<infer _Request, infer _Response>
    ? StreamRow
    : Service[Name] extends { readonly requestDeserialize: (bytes: Buffer) => infer Request }
      ? CallRow<Request>
      : never;
};
