import type { MoveReporter, ReportMoves } from "../cluster/moves/move-report.ts";
import type { ClusterView } from "../cluster/view.ts";
import type { PeerClient } from "./peer-client.ts";
import { peerService } from "./peer-service.ts";

interface Options {
  readonly view: ClusterView;
  readonly local: MoveReporter;
  readonly peerClient: PeerClient;
}

/**
 * A healthy broker answers much faster, because it reads only from memory. All moves wait this long for a broker that
 * hangs.
 */
const TIMEOUT_MS = 2_000;

/** Returns the function that asks the leaders of moving partitions for their reports. */
export const askForMoveReports =
  ({ view, local, peerClient }: Options): ReportMoves =>
  async (from, replicaSetIds) => {
    if (from === view.self) return local.report(replicaSetIds);
    const address = view.broker(from)?.peerAddress;
    if (address === undefined) return [];
    return (
      await peerClient.call(
        address,
        peerService.ReportMoves,
        { replicaSetIds },
        { nodeId: from, timeoutMs: TIMEOUT_MS },
      )
    ).reports;
  };
