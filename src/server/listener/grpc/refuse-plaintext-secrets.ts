import { QuireError } from "../../../base/errors.ts";
import { acceptsSecrets, type LoginPolicy } from "../../security/logins/login-policy.ts";
import type { CallStep } from "./active-call.ts";
import { LOGIN_MESSAGES } from "./call-credentials.ts";
import { callRuleOf, type MethodRules } from "./method-rules.ts";

/**
 * Refuses to set a password or to create a token on a connection without TLS. The step applies in every `auth.mode`,
 * because users are created before logins.
 */
export const refusePlaintextSecrets =
  (policy: Pick<LoginPolicy, "allowPlaintext">, rules: MethodRules): CallStep =>
  (call) => {
    if (
      callRuleOf(call, rules)?.carriesSecret?.(call.request as never) !== true ||
      acceptsSecrets(policy, call.connection)
    )
      return;
    throw new QuireError("ENCRYPTION_REQUIRED", LOGIN_MESSAGES.encryptionRequired);
  };
