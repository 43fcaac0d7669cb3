import type { QuireError } from "../../base/errors.ts";
import type { BatchCompressor } from "../compression/batch-compressor.ts";
import type { Metadata } from "../connection/metadata.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import type { EncoderPool } from "./encoder-pool.ts";
import type { Attempt, PartitionProducer } from "./partition-producer.ts";
import type { ProduceConnection } from "./produce-connection.ts";
import type { ProducerIdentity } from "./producer-identity.ts";
import type { ReleasedNumbers } from "./released-numbers.ts";
import type { SendBuffer } from "./send-buffer.ts";

/** The objects that all partitions of a producer share. */
export interface PartitionProducerParts {
  readonly options: ClientOptions;
  readonly ports: ClientPorts;
  readonly metadata: Metadata;
  readonly buffer: SendBuffer;
  readonly encoders: EncoderPool;
  readonly released: ReleasedNumbers;
  readonly compressor: BatchCompressor | undefined;
  /** Undefined without idempotence. */
  readonly identity: Pick<ProducerIdentity, "epochs" | "renew" | "error"> | undefined;
  /** Called with the participant of each acknowledged batch. Undefined unless the batches belong to a transaction. */
  readonly onAccepted: ((participant: number) => void) | undefined;
  /** Returns the connection to a broker. The connection may not be open yet. */
  readonly connectionTo: (nodeId: number, address: string) => ProduceConnection<Attempt>;
  /** Called when another client uses the name of this producer. */
  readonly onFenced: (error: QuireError) => void;
  /** Called when the partition begins a batch. */
  readonly onBusy: (partition: PartitionProducer) => void;
  /** Called when the partition has no batches left. */
  readonly onIdle: (partition: PartitionProducer) => void;
  /** Called when the partition may be able to send a batch. */
  readonly onChange: (partition: PartitionProducer) => void;
}
