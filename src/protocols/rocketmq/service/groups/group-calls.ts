import type { Offset } from "../../../../base/ids.ts";
import { limits } from "../../../../base/limits.ts";
import type { OffsetCommit } from "../../../../core/broker/group-offsets/group-offsets-port.ts";
import { brokersOnly } from "../../../../server/routing/needs.ts";
import type { Ask, AskPartitions } from "../../../../server/routing/peers/peer-call.ts";
import type { Routing } from "../../../../server/routing/routing.ts";
import type { GroupAnswer, GroupRequest } from "./group-request.ts";
import type { RemotingCoordinator } from "./remoting-coordinator.ts";

export interface GroupCalls {
  readonly coordinate: Ask<{ readonly group: string; readonly request: GroupRequest }, GroupAnswer>;
  /** Returns the committed offset. The public RPC has no `direction`. */
  readonly commit: AskPartitions<OffsetCommit, Offset>;
}

export const defineGroupCalls = ({ peers, dataPlane }: Routing, coordinator: RemotingCoordinator): GroupCalls => ({
  coordinate: peers.define({
    kind: "remoting-group",
    to: "controller",
    writes: false,
    needs: brokersOnly,
    answer: ({ group, request }) => coordinator.ask(group, request),
  }),
  commit: peers.defineForPartitions<OffsetCommit, Offset>({
    kind: "remoting-offsets",
    writes: true,
    requestsPerCall: () => limits.offsetsPerRequest,
    needs: brokersOnly,
    answer: async (commit) => (await dataPlane.commitOffset(commit)).offset,
  }),
});
