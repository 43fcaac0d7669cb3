/** What the steps of a produce request need from their broker. */
import type { Clock, ClusterTime } from "../../../base/ports.ts";
import type { ClusterView } from "../../cluster/view.ts";
import type { RecordCodec } from "../formats/record-codec.ts";
import type { BatchMergers } from "../merge/batch-merger.ts";
import type { ConfirmOptions } from "../partition/confirm-read.ts";
import type { LeaderParts } from "../partition/leader-parts.ts";
import type { ModuleLeaderships } from "../partition/module-leaderships.ts";
import type { TrafficCounters } from "../partition/partition-traffic.ts";
import type { RefusedBatches } from "../producers/refused-batches.ts";
import type { LocalQueues } from "../queues/local-queues.ts";
import type { LocalTransactions } from "../transactions/local-transactions.ts";
import type { RoomOptions } from "./check-room.ts";
import type { InflightBytes } from "./inflight-bytes.ts";

export interface ProduceOptions extends ConfirmOptions, RoomOptions {
  readonly view: Pick<ClusterView, "clusterId" | "ready" | "self" | "topic">;
  readonly mergers: BatchMergers;
  readonly inflight: InflightBytes;
  readonly clock: Clock;
  readonly traffic: TrafficCounters;
  readonly leaderships: ModuleLeaderships;
  readonly queues: Pick<LocalQueues, "hasGroups" | "intake" | "led" | "reserve" | "batchProposed">;
  readonly transactions: Pick<LocalTransactions, "participant">;
  readonly refusedBatches: RefusedBatches;
  readonly records: RecordCodec;
  readonly time: ClusterTime;
  readonly parts: Pick<LeaderParts, "subscribers">;
  /** Called for each committed batch, with the time from its admission to its commit. */
  readonly onCommitted: (bytes: number, tookMs: number) => void;
  readonly recordBytesMax: number;
  readonly batchBytesMax: number;
}
