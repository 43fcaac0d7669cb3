import type { RemotingEdge } from "./edge.js";
import { hostBytesOf } from "./host-bytes.js";

/** Adds the state that the handlers of one broker share. */
export function createEdge(
  parts: Pick<RemotingEdge, "routing" | "logger" | "metrics" | "settings" | "address" | "stopped">,
): RemotingEdge {
  return {
    ...parts,
    storeHost: hostBytesOf(parts.address) ?? Buffer.alloc(8),
  };
}
