/** The rules with which a protocol over gRPC describes its methods to the steps of this folder. */
import type { Permission, Permissions } from "../../../base/access/access.ts";
import type { Caller } from "../../../base/call-context.ts";
import type { Usage } from "../../security/quotas/meter.ts";
import type { ActiveCall } from "./active-call.ts";

/** The rule of a unary method or a server stream. `Lookup` resolves the ids in requests. */
export interface CallRule<Request, Lookup> {
  /**
   * Returns the permissions that a request needs. The request is decoded, but its fields are not checked yet.
   *
   * @param granted the caller's permissions, for a request that either of two sets of permissions allows
   */
  readonly needs: (request: Request, lookup: Lookup, caller: Caller, granted?: Permissions) => readonly Permission[];
  /**
   * Whether the call can last long. It then ends when one of its permissions is withdrawn, or its credential is
   * revoked.
   */
  readonly waits?: boolean;
  /**
   * Whether the handler of a unary method checks permissions and records changes itself, through `ActiveCall.session`.
   */
  readonly usesSession?: boolean;
  /** Whether the request or its response contains a password or a token. */
  readonly carriesSecret?: (request: Request) => boolean;
  /**
   * Returns the fields for the audit log if the request is an administrative change. They never include a secret or a
   * record.
   */
  readonly change?: (request: Request) => object | undefined;
  /** Returns further fields for the audit log, from the answer to a successful change. */
  readonly changed?: (answer: never) => object;
}

/** The `change` of a request that contains neither secrets nor records. */
export const whole = (request: object): object => request;

/** The rule of a bidirectional stream. Its handler checks each message. */
export interface StreamRule {
  readonly steps: object;
}

/** By the path of their method. */
export type MethodRules<Lookup = never> = ReadonlyMap<string, CallRule<never, Lookup> | StreamRule>;

/** Undefined for a bidirectional stream. */
export function callRuleOf<Lookup>(
  { method }: ActiveCall,
  rules: MethodRules<Lookup>,
): CallRule<never, Lookup> | undefined {
  const rule = rules.get(method);
  return rule === undefined || "steps" in rule ? undefined : rule;
}

/** Whether the call is a stream or a long poll. Whatever ends the streams of a client also ends its long polls. */
export const isLasting = (call: ActiveCall, rules: MethodRules): boolean =>
  call.isStream || callRuleOf(call, rules)?.waits === true;

export interface Amount {
  readonly records: number;
  readonly bytes: number;
}

export interface MethodUsage<Request = unknown, Response = unknown> {
  /** Returns what a request or a message of the client uses. Undefined for a message that never waits. */
  request(message: Request): Usage | undefined;
  /** Returns the records in a response. */
  response?(message: Response): Amount | undefined;
  /**
   * Whether the response waits for its own turn, because clients make many such calls at once. It may be refused, so
   * the call must change nothing.
   */
  readonly pacesResponse?: boolean;
}

export interface QuotaRule<Request = unknown, Response = unknown> {
  /** See `usageOf` for the default. */
  readonly usage?: MethodUsage<Request, Response>;
  /**
   * Whether no quota delays or refuses this unary method. Most such calls finish work that was admitted earlier: a
   * delay would end leases, or keep a transaction open, for which other readers wait.
   */
  readonly isExempt?: boolean;
}

/** By the path of their method. */
export type QuotaRules = ReadonlyMap<string, QuotaRule>;

export const NEVER_WAITS: MethodUsage = { request: () => undefined };
const ONE_REQUEST: MethodUsage = { request: () => ({ requestsPerSecond: 1 }) };

/**
 * By default, a call is one request, and the messages of a bidirectional stream never wait: they keep sessions and
 * leases alive, or finish work, and a wait would also hold up the heartbeats behind them.
 */
export const usageOf = (rule: QuotaRule | undefined, isBidi: boolean): MethodUsage =>
  rule?.usage ?? (isBidi ? NEVER_WAITS : ONE_REQUEST);
