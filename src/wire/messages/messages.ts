/**
 * The messages with hand-written codecs, including nested messages. The build writes the types of all others to
 * `../generated`. Every message of the public protocol is deserialized by these rules:
 * - A field that was not sent has a default value: 0, false, "", no bytes, an empty list, or null for a message.
 * - An `optional` field that was not sent is undefined instead.
 * - An int64 is a safe `number`.
 * - An enum is a number. A newer program may send numbers that this version does not know.
 * - A `oneof` has two properties: the field that was sent, and a property with the name of the `oneof`, which contains
 *   the name of that field. If no field was sent, both are absent.
 */
import type { Throttle } from "../../base/access/access.ts";
import type { BatchJob, Duplicate } from "../../base/queues/job-options.ts";
import type { PackedResults } from "../../base/queues/packed-results.ts";

/** The type that a serializer accepts for a message. Every field may be left out, and bytes may be any `Uint8Array`. */
export type Init<T> = T extends Uint8Array
  ? Uint8Array
  : T extends PackedResults
    ? T
    : T extends readonly (infer Item)[]
      ? readonly Init<Item>[]
      : T extends object
        ? { readonly [Key in keyof T]?: Init<T[Key]> | undefined }
        : T;

/**
 * `google.protobuf.Any`. The name `type_url` is in snake_case, because protobufjs has its own definition of this
 * message.
 */
export interface AnyMessage {
  readonly type_url: string;
  readonly value: Buffer;
}

/** `google.rpc.Status`. `status.ts` converts it to a `QuireError` and back. */
export interface StatusMessage {
  readonly code: number;
  readonly message: string;
  readonly details: readonly AnyMessage[];
}

// quire/v1/records.proto

/**
 * A batch and its header. `body` is the protobuf field `records`, as a slice of the received message. The fields of the
 * header have the same names as in `RecordBatchHeader`, so that no code has to rename them.
 */
export interface RecordBatch {
  readonly baseOffset: number;
  readonly term: number;
  readonly baseTimestampMs: number;
  readonly maxTimestampMs: number;
  readonly recordCount: number;
  /** One of `Compression`, or an unknown number. */
  readonly compression: number;
  readonly uncompressedBytes: number;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly baseSequence: number;
  readonly priority: number;
  /** Undefined if the field was not sent. */
  readonly crc32: number | undefined;
  readonly body: Buffer;
  readonly isKafkaBatch: boolean;
  /** Only between brokers. See `FetchedBatch`. */
  readonly expiries?: Buffer;
}

export interface Header {
  readonly key: string;
  readonly value: Buffer;
  /** Present only if the empty value stands for null. */
  readonly isNull?: boolean;
}

/** The leader of a partition. If the leader is unknown, the node id is 0 and the address is empty. */
export interface PartitionLeaderMessage {
  readonly nodeId: number;
  readonly address: string;
  readonly term: number;
  /** The topic to which the term belongs. Empty if the broker does not name it. */
  readonly topicId: string;
}

export interface FilterMessage {
  readonly key: string;
  readonly separator: string;
  readonly where: string;
}

export const NamedPosition = { unspecified: 0, earliest: 1, latest: 2 } as const;

export type PositionMessage =
  | { readonly position: "offset"; readonly offset: number }
  | { readonly position: "timestampMs"; readonly timestampMs: number }
  | { readonly position: "named"; readonly named: number }
  | { readonly position?: undefined };

// quire/v1/produce.proto

export interface ProduceRequest {
  readonly batches: readonly ProduceBatch[];
}
export interface ProduceBatch {
  readonly correlationId: number;
  readonly topic: string;
  readonly partition: number;
  /** One of `Acks`, or an unknown number. */
  readonly acks: number;
  readonly timeoutMs: number;
  readonly run: number;
  readonly batch: RecordBatch | null;
  readonly jobs: readonly BatchJob[];
  readonly transactional: boolean;
  readonly topicId: string;
  readonly routedBy: number;
}
export interface ProduceResponse {
  readonly results: readonly ProduceResult[];
  readonly throttle?: Throttle;
}
export interface ProduceResult {
  readonly correlationId: number;
  readonly baseOffset: number;
  readonly replicasOnDisk: number;
  readonly leader: PartitionLeaderMessage | null;
  readonly error: StatusMessage | null;
  readonly duplicates: readonly Duplicate[];
  readonly participant: number;
  readonly appendTimeMs: number;
}

// quire/v1/fetch.proto

export interface FetchRequest {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly maxBytes: number;
  readonly minBytes: number;
  readonly maxWaitMs: number;
  readonly uncommitted: boolean;
  readonly kafkaCompressions: number;
  readonly filter?: FilterMessage;
  readonly rack?: string;
}
export interface FetchResponse {
  readonly isFiltered?: boolean;
  readonly batches: readonly RecordBatch[];
  readonly highWatermark: number;
  readonly logStartOffset: number;
  readonly nextOffset: number;
  readonly leader: PartitionLeaderMessage | null;
}

export type SubscribeRequest =
  | { readonly step: "add"; readonly add: SubscribeAdd }
  | { readonly step: "seek"; readonly seek: SubscribeSeek }
  | { readonly step: "remove"; readonly remove: SubscribeRemove }
  | { readonly step: "credit"; readonly credit: SubscribeCredit }
  | { readonly step: "grant"; readonly grant: SubscribeGrant }
  | { readonly step?: undefined };
export interface SubscribeAdd {
  readonly filter?: FilterMessage;
  readonly subscriptionId: number;
  readonly topic: string;
  readonly partition: number;
  readonly position: PositionMessage | null;
  readonly uncommitted: boolean;
  readonly kafkaCompressions: number;
  readonly maxBytes: number;
  /** Undefined if the field was not sent. */
  readonly grantedBytes?: number;
  readonly rack?: string;
  readonly isInGroup?: boolean;
}
export interface SubscribeGrant {
  readonly subscriptionId: number;
  readonly bytes: number;
}
export interface SubscribeSeek {
  readonly subscriptionId: number;
  readonly position: PositionMessage | null;
}
export interface SubscribeRemove {
  readonly subscriptionId: number;
}
export interface SubscribeCredit {
  readonly totalBytes: number;
}

export type SubscribeResponse = SubscribeStep & { readonly throttle?: Throttle };
type SubscribeStep =
  | { readonly step: "batches"; readonly batches: SubscribeBatches }
  | { readonly step: "started"; readonly started: SubscribeStarted }
  | { readonly step: "caughtUp"; readonly caughtUp: SubscribeCaughtUp }
  | { readonly step: "end"; readonly end: SubscribeEnd }
  | { readonly step: "heartbeat"; readonly heartbeat: Empty }
  | { readonly step?: undefined };
export interface SubscribeBatches {
  readonly subscriptionId: number;
  readonly batches: readonly RecordBatch[];
  readonly highWatermark: number;
}
export interface SubscribeStarted {
  readonly isFiltered?: boolean;
  readonly subscriptionId: number;
  readonly offset: number;
  readonly leader: PartitionLeaderMessage | null;
  readonly topicId: string;
}
export interface SubscribeCaughtUp {
  readonly subscriptionId: number;
  readonly offset: number;
}
export interface SubscribeEnd {
  readonly subscriptionId: number;
  readonly error: StatusMessage | null;
  readonly leader: PartitionLeaderMessage | null;
}

export type Empty = Record<never, never>;
