import { countdown, ownCall } from "../../base/call-context.ts";
import type {
  Progress,
  ProgressRequest,
  RelativeCalls,
  Relatives,
  SuccessorRequest,
} from "../../core/broker/compaction/relatives.ts";
import type { SuccessorPage } from "../../core/broker/compaction/successors.ts";
import { onCluster } from "./needs.ts";
import type { Routing } from "./routing.ts";

const CALL_MS_MAX = 10_000;
const REQUESTS_PER_CALL = 1_000;

/** Defines the requests by which the partitions of a grown topic compact across their fences. */
export function defineCompactionCalls(
  { peers, clock }: Pick<Routing, "peers" | "clock">,
  local: Pick<Relatives, "progress" | "successors">,
): RelativeCalls {
  const shared = { writes: false, needs: () => [onCluster("alter")] };
  const progress = peers.defineForPartitions<ProgressRequest, Progress>({
    kind: "compaction-progress",
    ...shared,
    requestsPerCall: () => REQUESTS_PER_CALL,
    answer: (request) => local.progress(request),
  });
  const successors = peers.define<SuccessorRequest, SuccessorPage>({
    kind: "compaction-successors",
    ...shared,
    to: ({ topic, partition }) => ({ topic, partition }),
    answer: (request) => local.successors(request),
  });
  return {
    progress: (requests) => progress.each(requests, ownCall(countdown(clock, CALL_MS_MAX))),
    successors: (request) => successors(request, ownCall(countdown(clock, CALL_MS_MAX))),
  };
}
