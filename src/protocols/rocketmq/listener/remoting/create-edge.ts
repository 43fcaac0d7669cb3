import { Cursors } from "./consume/cursors.js";
import { MemberNotices } from "./consume/member-notices.js";
import { StartOffsets } from "./consume/start-offsets.js";
import type { RemotingEdge } from "./edge.js";
import { hostBytesOf } from "./host-bytes.js";

/** Adds the state that the handlers of one broker share. */
export function createEdge(
  parts: Pick<RemotingEdge, "routing" | "logger" | "metrics" | "settings" | "address" | "stopped">,
): RemotingEdge {
  return {
    ...parts,
    cursors: new Cursors(parts.routing.clock),
    memberNotices: new MemberNotices(parts.routing),
    startOffsets: new StartOffsets(parts.routing),
    storeHost: hostBytesOf(parts.address) ?? Buffer.alloc(8),
  };
}
