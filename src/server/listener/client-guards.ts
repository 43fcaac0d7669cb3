import type { Audit } from "../security/audit.js";
import type { Authorizer } from "../security/authorizer.js";
import type { LoginPolicy } from "../security/logins/login-policy.js";
import type { Quotas } from "../security/quotas/quotas.js";
import type { ConnectionRegistry } from "./connections/connection-registry.js";

/** All ports for clients share these, so a second protocol gives a client neither more guesses nor a second quota. */
export interface ClientGuards extends LoginPolicy {
  readonly authorizer: Authorizer;
  readonly quotas: Quotas;
  readonly audit: Audit;
  readonly connections: ConnectionRegistry;
}
