/**
 * A message names its broker by an IPv4 address. An orderly Go consumer sends its dead letters there, and repeats the
 * message for ever if it cannot.
 */
import { hostOf, isLoopbackHost, portOf } from "../../../../base/address.ts";
import { onAbort } from "../../../../base/on-abort.ts";
import type { Clock } from "../../../../base/ports.ts";
import type { Peer, RemotingEdge } from "./edge.ts";
import { hostBytesOf } from "./host-bytes.ts";

const RESOLVE_MS = 60_000;

/** Keeps `storeHost` at the address of the advertised name. A failed lookup keeps the former one. */
export function resolveStoreHost(
  { address, storeHost, stopped }: Pick<RemotingEdge, "address" | "storeHost" | "stopped">,
  clock: Clock,
  resolve: (host: string) => Promise<string | undefined>,
): void {
  const name = hostOf(address);
  if (hostBytesOf(address) !== undefined || name.startsWith("[")) return;
  let isResolving = false;
  const refresh = async (): Promise<void> => {
    if (isResolving) return;
    isResolving = true;
    const host = await resolve(name);
    isResolving = false;
    // Many machines map their own name to a loopback address.
    if (host !== undefined && (isLoopbackHost(name) || !isLoopbackHost(host)))
      hostBytesOf(`${host}:${portOf(address)}`)?.copy(storeHost);
  };
  const timer = clock.every(RESOLVE_MS, () => void refresh());
  onAbort(stopped, () => timer.cancel());
  void refresh();
}

/** Falls back to the address at which the client's connection has arrived. */
export const storeHostFor = ({ storeHost }: Pick<RemotingEdge, "storeHost">, peer: Pick<Peer, "localHost">): Buffer =>
  storeHost.readUInt32BE(0) === 0 ? (peer.localHost ?? storeHost) : storeHost;
