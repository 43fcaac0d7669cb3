import type { Offset } from "../../../base/ids.ts";
import type { ParkedReplica } from "../../replica/replica-ports.ts";
import type { QueueReport } from "../queues/queues-port.ts";

/** The place of a consumer group in a parked partition. */
export interface ParkedLag {
  readonly group: string;
  readonly generation: number;
  /** The committed offset. Absent if the group has only claimed the partition. */
  readonly offset?: Offset | undefined;
  readonly lagRecords: number;
  readonly next: Offset;
  readonly movedMs: number;
  /** The time at which the next record was accepted. Absent without a lag. */
  readonly acceptedMs?: number | undefined;
  readonly timestampMs?: number | undefined;
  /** Set for a group that stores its offsets elsewhere, and is reported there. */
  readonly isAssumed?: true;
}

/** What lists and metrics show of the groups of a parked partition. It is stored as JSON. */
export interface ParkedSummary {
  /** The wall time at which the ages in `queues` were measured. */
  readonly atMs: number;
  readonly lags: readonly ParkedLag[];
  readonly queues: readonly QueueReport[];
}

export const encodeSummary = (summary: ParkedSummary): string | undefined =>
  summary.lags.length + summary.queues.length === 0 ? undefined : JSON.stringify(summary);

export const summaryOf = ({ parking }: ParkedReplica): ParkedSummary | undefined =>
  parking.summary === undefined ? undefined : (JSON.parse(parking.summary) as ParkedSummary);
