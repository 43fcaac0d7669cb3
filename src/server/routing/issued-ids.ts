/** Lets a broker accept the ids that another broker has just given to a client. */

import { type CallContext, countdown } from "../../base/call-context.ts";
import { onAbort } from "../../base/on-abort.ts";
import { awaitView } from "./await-view.ts";
import { CATCH_UP_MS_MAX } from "./operations/ask-version.ts";
import { type IssuedIds, showsIds } from "./operations/shows-ids.ts";
import type { Routing } from "./routing.ts";

/**
 * Waits until this broker's cluster view shows ids, for at most `CATCH_UP_MS_MAX`. The wait ends early if the
 * controller does not know them either. Never rejects: the request is refused where the id is used. Returns undefined
 * if there is nothing to wait for.
 */
export function awaitIds(routing: Routing, ids: IssuedIds, context: CallContext): Promise<void> | undefined {
  // A broker that is starting may need long, and its refusal sends the client to another one.
  return showsIds(routing, ids) || !routing.view.ready ? undefined : catchUp(routing, ids, context);
}

async function catchUp(routing: Routing, ids: IssuedIds, context: CallContext): Promise<void> {
  const remainingMs = countdown(routing.clock, Math.min(CATCH_UP_MS_MAX, context.remainingMs() * 0.5));
  const ended = new AbortController();
  const { signal } = ended;
  if (context.signal.aborted) return;
  const unwatch = onAbort(context.signal, () => ended.abort(context.signal.reason));
  // The broker that has forwarded a request knows its ids.
  if (!context.forwarded) {
    // Without an answer, only the time limit ends the wait.
    const asked = routing.controllerCalls.hasIssued(ids, { ...context, remainingMs, signal }).catch(() => true);
    void asked.then((mayBeIssued) => mayBeIssued || ended.abort());
  }
  await awaitView(routing, remainingMs(), signal, () => showsIds(routing, ids));
  unwatch();
  ended.abort();
}
