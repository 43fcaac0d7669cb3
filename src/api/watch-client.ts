import type { CallContext } from "../base/call-context.ts";
import { relayedWorkLimits } from "../base/limits.ts";
import { onAbort } from "../base/on-abort.ts";
import type { Edge } from "./edge.ts";

export interface ClientWatch {
  /** The time for which the client may answer no ping. A minimum applies. */
  readonly timeoutMs: number;
  /** Called about three times per `timeoutMs` while the client answers. */
  alive?(): void;
  silent(silentMs: number): void;
}

/**
 * Pings the connection of a stream until the stream ends. gRPC libraries answer the pings of HTTP/2 while their program
 * is busy, so a client needs no code to show that it is alive.
 */
export function watchClient({ clock, pingClient }: Edge, { caller, signal }: CallContext, watch: ClientWatch): void {
  const periodMs = Math.min(watch.timeoutMs / 3, relayedWorkLimits.renewMsMax);
  const silentMsMax = Math.max(watch.timeoutMs, relayedWorkLimits.silenceMs);
  let receivedBytes: number | undefined;
  let silentMs = 0;
  const timer = clock.every(periodMs, () => {
    const before = receivedBytes;
    receivedBytes = pingClient?.(caller.address);
    silentMs = receivedBytes !== undefined && receivedBytes === before ? silentMs + periodMs : 0;
    if (silentMs < silentMsMax) watch.alive?.();
    else watch.silent(Math.round(silentMs));
  });
  onAbort(signal, () => timer.cancel());
}
