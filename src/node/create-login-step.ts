import type { Routing } from "../routing/routing.js";
import type { CallStep } from "../rpc/call-pipeline.js";
import { type AuthenticateOptions, authenticate } from "../rpc/security/authenticate.js";
import { Logins } from "../security/logins/logins.js";
import type { BrokerContext } from "./broker-context.js";

/** Returns the step that identifies the caller of each call; undefined if `auth.mode` is off. */
export function createLoginStep(
  { config, logger, metrics, audit }: BrokerContext,
  { view, accessCatchUp, clock, time }: Routing,
  whenDisconnected: AuthenticateOptions["whenDisconnected"],
): CallStep | undefined {
  const { mode, administrators, allowPlaintext } = config.auth;
  if (mode === "off") return undefined;
  const logins = new Logins({
    view,
    catchUp: () => accessCatchUp.run(),
    administrators,
    jwt: config.jwt,
    clock,
    time,
    audit,
    metrics,
    logger: logger.child({ part: "logins" }),
  });
  return authenticate(logins, { isRequired: mode === "required", allowPlaintext, whenDisconnected });
}
