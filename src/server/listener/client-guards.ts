import type { Audit } from "../security/audit.ts";
import type { Authorizer } from "../security/authorizer.ts";
import type { LoginPolicy } from "../security/logins/login-policy.ts";
import type { Quotas } from "../security/quotas/quotas.ts";
import type { ConnectionRegistry } from "./connections/connection-registry.ts";

/** All ports for clients share these, so a second protocol gives a client neither more guesses nor a second quota. */
export interface ClientGuards extends LoginPolicy {
  readonly authorizer: Authorizer;
  readonly quotas: Quotas;
  readonly audit: Audit;
  readonly connections: ConnectionRegistry;
}
