import { type Audit, changeEvent } from "../../security/audit.ts";
import type { CallStep } from "./active-call.ts";
import { callRuleOf, type MethodRules } from "./method-rules.ts";

/**
 * Records each administrative change with its outcome, on the broker that the client has called. A call that is refused
 * before this step is no change.
 */
export const auditChanges =
  (audit: Audit, rules: MethodRules): CallStep =>
  (call) => {
    const row = callRuleOf(call, rules);
    if (call.isStream || row?.usesSession === true)
      call.guards = {
        ...call.guards,
        auditChange: (object, outcome) => audit(changeEvent(call.context.caller, call.method, object, outcome)),
      };
    if (row === undefined) return;
    const requested = row.change?.(call.request as never);
    if (requested === undefined) return;
    call.onEnd((error) => {
      const object = error === undefined ? { ...requested, ...row.changed?.(call.answer as never) } : requested;
      audit(changeEvent(call.context.caller, call.method, object, error?.reason ?? "OK"));
    });
  };
