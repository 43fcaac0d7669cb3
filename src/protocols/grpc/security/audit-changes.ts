import { type Audit, changeEvent } from "../../../security/audit.js";
import type { CallStep } from "../call-pipeline.js";
import { methodTable } from "./method-table.js";

/** Records each administrative change with its outcome, on the broker that the client has called. A call that is refused before this step is no change. */
export const auditChanges =
  (audit: Audit): CallStep =>
  (call) => {
    if (call.isStream)
      call.guards = { ...call.guards, auditChange: (object, outcome) => audit(changeEvent(call.context.caller, call.method, object, outcome)) };
    const row = methodTable.get(call.method);
    const object = row === undefined || "steps" in row ? undefined : row.change?.(call.request as never);
    if (object === undefined) return;
    call.onEnd((error) => audit(changeEvent(call.context.caller, call.method, object, error?.reason ?? "OK")));
  };
