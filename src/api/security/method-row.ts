/** The types of the table in `method-table.ts`. */
import type { Permission } from "../../base/access/access.js";
import type { CallRule } from "../../server/listener/grpc/method-rules.js";
import type { BidiMethod } from "../../wire/method.js";
import type { Lookup } from "./needs.js";

/** Returns the permissions that a request or a step needs. */
export type Needs<Request> = CallRow<Request>["needs"];

export type CallRow<Request> = CallRule<Request, Lookup>;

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
