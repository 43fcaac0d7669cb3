/** The values on the line between a host and a coordinator. Its greeting is the host's id. */
import { partitionOfKey } from "../../../base/algorithms/murmur2.ts";
import type { ReplicaSetId } from "../../../base/ids.ts";
import { MQTT_TOPIC } from "../../../base/topics/coordinator-topic.ts";
import type { ClusterView, PartitionInfo } from "../../../core/cluster/view.ts";
import { encodeRecords } from "../../../server/routing/encode-batch.ts";
import type { Outcome } from "../../../server/routing/peer-outcome.ts";
import type { MessageRecord } from "../model/message-record.ts";
import type { Grant } from "../model/subscription.ts";
import type { EvictionReason } from "../state/sessions/ledger.ts";
import type { HostRequest, InflightMessage, PendingPublish, Scan, SharedDelivery } from "../state/sessions/steps.ts";

export const SESSIONS_LINE = "seats";

export type HostNote = readonly [id: number, connectionId: number, request: HostRequest | ProbeAnswer];

/** Is no step, and gets no answer. A closed connection has stored its last messages. */
interface ProbeAnswer {
  readonly kind: "probed";
  readonly isOpen: boolean;
}

export type Given = readonly (InflightMessage | SharedDelivery)[];

export type CoordinatorNote =
  /**
   * The first note: all connections of the host, with all their in-flight messages or shared deliveries. The host then
   * repeats its unanswered requests.
   */
  | readonly ["welcome", connections: readonly (readonly [connectionId: number, given: Given])[]]
  | readonly ["answer", id: number, outcome: Outcome]
  | readonly ["given", connectionId: number, given: Given]
  /** The connection has ended, or is about to be taken over. */
  | readonly ["end", connectionId: number, why: EvictionReason]
  /** Asks whether the connection is still open. */
  | readonly ["probe", connectionId: number];

export interface Connected {
  readonly session: number;
  readonly epoch: number;
  readonly isPresent: boolean;
  readonly repeatsThrough: number;
  readonly grants: readonly (readonly [filter: string, grant: Grant])[];
  readonly flights: readonly InflightMessage[];
  readonly scans: readonly Scan[];
  /** The ids that wait for PUBREL. Their messages are in their topics. */
  readonly receivedIds: readonly number[];
  /** The earliest cluster time by the coordinator's clock. */
  readonly timeMs: number;
}

/** Other requests are answered with null. */
export interface Answers {
  readonly connect: Connected;
  readonly subscribe: { readonly refused: readonly string[]; readonly scans: readonly Scan[] };
  readonly page: Scan | null;
  /** Whether the id was known. */
  readonly release: boolean;
  readonly join: readonly SharedDelivery[];
}

export type AnswerTo<Request extends HostRequest> = Request["kind"] extends keyof Answers
  ? Answers[Request["kind"]]
  : null;

/** Returns the partition that coordinates a client id or a shared filter. `$mqtt` must exist. */
export function coordinatorOf(view: ClusterView, key: string): ReplicaSetId {
  const partitions = view.topic(MQTT_TOPIC)?.assignments ?? [];
  return (partitions[partitionOfKey(Buffer.from(key), partitions.length)] as PartitionInfo).replicaSetId;
}

export const pendingPublishOf = (name: string, record: MessageRecord): PendingPublish => ({
  name,
  record: encodeRecords([record], 0).body.toString("base64"),
});
