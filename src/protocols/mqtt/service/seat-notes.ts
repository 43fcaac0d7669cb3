/** The values on the line between a host and a coordinator. Its greeting is the host's id. */
import { partitionOfKey } from "../../../base/algorithms/murmur2.js";
import type { ReplicaSetId } from "../../../base/ids.js";
import { MQTT_TOPIC } from "../../../base/topics/coordinator-topic.js";
import type { ClusterView, PartitionInfo } from "../../../core/cluster/view.js";
import { encodeRecords } from "../../../server/routing/encode-batch.js";
import type { Outcome } from "../../../server/routing/peer-outcome.js";
import type { MessageRecord } from "../model/message-record.js";
import type { Grant } from "../model/subscription.js";
import type { SeatEnd } from "../state/sessions/ledger.js";
import type { Flight, Loan, Parcel, Scan, SeatRequest } from "../state/sessions/steps.js";

export const SEATS_LINE = "seats";

export type HostNote = readonly [id: number, seat: number, request: SeatRequest];

export type Given = readonly (Flight | Loan)[];

export type CoordinatorNote =
  /** The first note: all seats of the host, with all their flights or loans. The host then repeats its unanswered requests. */
  | readonly ["welcome", seats: readonly (readonly [seat: number, given: Given])[]]
  | readonly ["answer", id: number, outcome: Outcome]
  | readonly ["given", seat: number, given: Given]
  /** The seat has ended, or is about to be taken over. */
  | readonly ["end", seat: number, why: SeatEnd];

export interface Connected {
  readonly session: number;
  readonly epoch: number;
  readonly isPresent: boolean;
  readonly repeatsThrough: number;
  readonly grants: readonly (readonly [filter: string, grant: Grant])[];
  readonly flights: readonly Flight[];
  readonly scans: readonly Scan[];
  /** The ids that wait for PUBREL. Their messages are in their topics. */
  readonly receivedIds: readonly number[];
}

/** Other requests are answered with null. */
export interface Answers {
  readonly connect: Connected;
  readonly subscribe: { readonly refused: readonly string[]; readonly scans: readonly Scan[] };
  readonly page: Scan | null;
  /** Whether the id was known. */
  readonly release: boolean;
  readonly join: readonly Loan[];
}

export type AnswerTo<Request extends SeatRequest> = Request["kind"] extends keyof Answers ? Answers[Request["kind"]] : null;

/** Returns the partition that coordinates a client id or a shared filter. `$mqtt` must exist. */
export function coordinatorOf(view: ClusterView, key: string): ReplicaSetId {
  const partitions = view.topic(MQTT_TOPIC)?.assignments ?? [];
  return (partitions[partitionOfKey(Buffer.from(key), partitions.length)] as PartitionInfo).replicaSetId;
}

export const parcelOf = (name: string, record: MessageRecord): Parcel => ({ name, record: encodeRecords([record], 0).body.toString("base64") });
