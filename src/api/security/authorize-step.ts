/** Applies the `steps` in the row of a bidirectional stream. */

import { checkPermissions, whenWithdrawn } from "../../base/access/check-permissions.ts";
import type { CallContext } from "../../base/call-context.ts";
import type { QuireError } from "../../base/errors.ts";
import type { Lookup } from "../../server/routing/needs.ts";
import type { Needs } from "./needs.ts";

/** Returns PERMISSION_DENIED if the caller may not take a step. */
export const stepRefusal = <Step>(
  { permissions, caller }: CallContext,
  needs: Needs<Step>,
  step: Step,
  lookup: Lookup,
): QuireError | undefined => permissions?.refusal(needs(step, lookup, caller));

/**
 * Checks the step that opens a stream, and ends the stream when a permission for that step is withdrawn.
 *
 * @throws QuireError PERMISSION_DENIED
 */
export function authorizeStream<Step>(
  stream: { readonly context: CallContext; fail(error: QuireError): void },
  needs: Needs<Step>,
  step: Step,
  lookup: Lookup,
): void {
  const { permissions, caller } = stream.context;
  if (permissions === undefined) return;
  const needed = needs(step, lookup, caller);
  checkPermissions(permissions, needed);
  whenWithdrawn(permissions, needed, (refusal) => stream.fail(refusal));
}
