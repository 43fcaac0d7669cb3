/** What the steps of a produce request need from their broker. */
import type { Clock, ClusterTime } from "../../../base/ports.js";
import type { ClusterView } from "../../cluster/view.js";
import type { RecordCodec } from "../formats/record-codec.js";
import type { BatchMergers } from "../merge/batch-merger.js";
import type { ConfirmOptions } from "../partition/confirm-read.js";
import type { LeaderParts } from "../partition/leader-parts.js";
import type { ModuleLeaderships } from "../partition/module-leaderships.js";
import type { TrafficCounters } from "../partition/partition-traffic.js";
import type { RefusedBatches } from "../producers/refused-batches.js";
import type { LocalQueues } from "../queues/local-queues.js";
import type { LocalTransactions } from "../transactions/local-transactions.js";
import type { RoomOptions } from "./check-room.js";
import type { InflightBytes } from "./inflight-bytes.js";

export interface ProduceOptions extends ConfirmOptions, RoomOptions {
  readonly view: Pick<ClusterView, "clusterId" | "featureLevel" | "ready" | "self" | "topic">;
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
