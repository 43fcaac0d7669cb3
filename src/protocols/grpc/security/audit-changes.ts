import type { Audit } from "../../../security/audit.js";
import type { CallStep } from "../call-pipeline.js";
import { methodTable } from "./method-table.js";

/** Records each administrative change with its outcome, on the broker that the client has called. A call that is refused before this step is no change. */
export const auditChanges =
  (audit: Audit): CallStep =>
  (call) => {
    const row = methodTable.get(call.method);
    const object = row === undefined || "steps" in row ? undefined : row.change?.(call.request as never);
    if (object === undefined) return;
    call.onEnd((error) => audit({ event: "change", caller: call.context.caller, fields: { method: call.method, object, outcome: error?.reason ?? "OK" } }));
  };
