/** `PeerService` (peer.proto) with its codecs. */

import type { EncodedListeners } from "../../base/cluster/listener-addresses.ts";
import type { ReplicaSetId } from "../../base/ids.ts";
import { type BidiMethod, service, type UnaryMethod } from "../../wire/method.ts";
import type { CompletenessReport } from "../cluster/completeness.ts";
import type { MoveReport } from "../cluster/moves/move-report.ts";
import type {
  BrokerReport,
  HistoryQuery,
  PartitionReport,
  PartitionsQuery,
  RowsCursor,
  RowsPage,
  SubjectValues,
} from "./broker-report.ts";
import { completenessReportCodec, completenessRequestCodec } from "./completeness-codec.ts";

export interface BrokerMessage extends EncodedListeners {
  readonly nodeId: number;
  readonly incarnation: string;
  readonly address: string;
  readonly peerAddress: string;
  readonly rack: string;
  readonly machine?: string;
  /** 0 if the broker supports only the first level. */
  readonly featureLevel: number;
}
export interface ProbeResponse {
  readonly broker: BrokerMessage | null;
  readonly state: number;
  readonly founders: string;
  readonly clusterId?: string;
  readonly foundingRecord?: Buffer;
}
export interface RegisterBrokerRequest {
  readonly broker: BrokerMessage | null;
}
export interface RegisterBrokerResponse {
  readonly metadataReplicaId: number;
}
export interface ChangeGroupRequest {
  readonly command: Buffer;
}
export interface ChangeGroupResponse {
  readonly generation: number;
  readonly begunAfter: number;
}
export interface DeleteGroupRequest {
  readonly group: string;
  readonly version: number;
}
export interface RelayChunk {
  readonly data: Buffer;
}
type Empty = Record<never, never>;

/**
 * `Bulk` and `Control` deliver undecoded messages. `IncomingStream` and `OutgoingStream` decode them, so that a
 * malformed message is logged and closes the stream.
 */
export type PeerService = {
  readonly Bulk: BidiMethod<Buffer, Buffer>;
  readonly Control: BidiMethod<Buffer, Buffer>;
  readonly Probe: UnaryMethod<{ readonly caller?: string }, ProbeResponse>;
  readonly Found: UnaryMethod<{ readonly foundingRecord: Buffer }, Empty>;
  readonly RegisterBroker: UnaryMethod<RegisterBrokerRequest, RegisterBrokerResponse>;
  readonly ChangeGroup: UnaryMethod<ChangeGroupRequest, ChangeGroupResponse>;
  readonly DeleteGroup: UnaryMethod<DeleteGroupRequest, Empty>;
  readonly RecordProducerUse: UnaryMethod<{ readonly producerIds: readonly number[] }, Empty>;
  readonly ReportCompleteness: UnaryMethod<readonly ReplicaSetId[], CompletenessReport>;
  readonly ReportMoves: UnaryMethod<
    { readonly replicaSetIds: readonly ReplicaSetId[] },
    { readonly reports: readonly MoveReport[] }
  >;
  readonly ReportStatistics: UnaryMethod<
    { readonly after: RowsCursor | null },
    BrokerReport & { readonly rows: RowsPage }
  >;
  readonly ReportRows: UnaryMethod<RowsCursor, RowsPage>;
  readonly ReportPartitions: UnaryMethod<PartitionsQuery, { readonly partitions: readonly PartitionReport[] }>;
  readonly ReportHistory: UnaryMethod<HistoryQuery, { readonly subjects: readonly SubjectValues[] }>;
  readonly MqttPipe: BidiMethod<RelayChunk, RelayChunk>;
  readonly Relay: BidiMethod<RelayChunk, RelayChunk>;
};

const bytes = {
  encode: (message: Uint8Array): Buffer => message as Buffer,
  decode: (message: Buffer): Buffer => message,
};
const stream = { request: bytes, response: bytes };

export const peerService = service<PeerService>("quire.internal.v1.PeerService", {
  Bulk: stream,
  Control: stream,
  ReportCompleteness: { request: completenessRequestCodec, response: completenessReportCodec },
});

/**
 * `bulk` carries appends with entries, and snapshots; `control` carries all other messages. Each stream has a
 * connection of its own.
 */
export type StreamKind = "bulk" | "control";
