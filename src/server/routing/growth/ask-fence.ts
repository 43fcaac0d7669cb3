import type { FenceAnswer, FenceRequest } from "../../../core/broker/growth/fence-writer.ts";
import { onCluster } from "../needs.ts";
import type { Ask } from "../peers/peer-call.ts";
import type { Routing } from "../routing.ts";

export type AskFence = Ask<FenceRequest, FenceAnswer>;

/** Defines the request to the leader of a parent. */
export const defineAskFence = ({ peers, dataPlane }: Pick<Routing, "peers" | "dataPlane">): AskFence =>
  peers.define({
    kind: "fence",
    to: (request: FenceRequest) => request,
    writes: false,
    isFrequent: true,
    needs: () => [onCluster("alter")],
    answer: (request) => dataPlane.fence(request),
  });
