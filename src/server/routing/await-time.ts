import type { CallContext } from "../../base/call-context.ts";
import { pause } from "../../base/waiting.ts";
import { queueTime, timeUnknown } from "../../core/broker/queues/queue-services.ts";
import type { Routing } from "./routing.ts";

const CHECK_MS = 50;

/**
 * Resolves when a due time can be computed. A broker that has just started knows only its own clock, which may be wrong
 * by days.
 *
 * @throws QuireError NOT_READY if the call ends first
 */
export async function awaitTime(routing: Routing, { remainingMs, signal }: CallContext): Promise<void> {
  while (queueTime(routing) === 0) {
    if (signal.aborted || remainingMs() <= CHECK_MS) throw timeUnknown();
    await pause(routing.clock, CHECK_MS, signal);
  }
}
