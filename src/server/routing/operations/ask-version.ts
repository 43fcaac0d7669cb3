import { type CallContext, countdown } from "../../../base/call-context.ts";
import type { Ask } from "../peers/peer-call.ts";
import type { Routing } from "../routing.ts";

/** The maximum time for the answer of the controller and for the missing changes together. */
export const CATCH_UP_MS_MAX = 2_000;

/**
 * Asks for a version with which the cluster view is to catch up within `remainingMs`. `newest` is undefined if the
 * controller is unknown or does not answer in time.
 */
export async function askVersion<Version>(
  { view, clock }: Pick<Routing, "view" | "clock">,
  ask: Ask<{ readonly name: string }, Version>,
  name: string,
  context: CallContext,
): Promise<{ readonly newest: Version | undefined; readonly remainingMs: () => number }> {
  const remainingMs = countdown(clock, Math.min(CATCH_UP_MS_MAX, context.remainingMs() * 0.5));
  if (view.controller === undefined) return { newest: undefined, remainingMs };
  return { newest: await ask({ name }, { ...context, remainingMs }).catch(() => undefined), remainingMs };
}
