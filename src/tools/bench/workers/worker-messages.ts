/** The messages between a benchmark and its workers. */

import type { AcksName, CompressionName, ConnectOptions, SecurityOptions } from "../../../client/index.ts";

export type ClusterConnection = Pick<ConnectOptions, "brokers" | keyof SecurityOptions>;

/** Options of the clients. An absent option keeps the client's default. */
export type ClientSettings = Pick<ConnectOptions, "batchBytes" | "lingerMs" | "sendDelayTargetMs"> & {
  readonly acks?: AcksName;
  readonly compression?: CompressionName;
};

export interface ProduceJob {
  readonly kind: "produce";
  readonly connection: ClusterConnection;
  readonly topic: string;
  readonly client: ClientSettings;
  /** The size of a value, without its key. */
  readonly recordBytes: number;
  /** Whether the values are JSON events. */
  readonly isJson?: boolean;
  /** Number of different keys; 0 for records without keys. */
  readonly keys: number;
  /** Number of clients in the worker process, each with its own connections. */
  readonly producers: number;
  /** The number of records that each client may have in flight; 0 for as many as its buffer holds. */
  readonly inFlight: number;
  /** Records per second of all clients in the worker process together; 0 for as many as possible. */
  readonly rate: number;
}

export interface ConsumeJob {
  readonly kind: "consume";
  readonly connection: ClusterConnection;
  readonly topic: string;
  readonly partitions: readonly number[];
  readonly from: "earliest" | "latest";
}

export type Job = ProduceJob | ConsumeJob;

/** The functions of a worker that the benchmark calls. */
export interface LoadCalls {
  /** Connects the clients. */
  open(job: Job): Promise<void>;
  /**
   * Produces or consumes records. Resolves with the last report, when the worker has stopped and no records are in
   * flight.
   */
  run(): Promise<WorkerReport>;
  report(): WorkerReport;
  /**
   * Stops a producer immediately, and a consumer when it has read its partitions up to the offsets in `ends` or
   * receives no more records.
   */
  stop(ends: Readonly<Record<number, number>>): void;
}

/** Counts since the start of the worker, and samples since the previous report. */
export interface WorkerReport {
  /** The time of the report on the machine's monotonic clock, in milliseconds. */
  readonly atMs: number;
  /** Records that were acknowledged or consumed. */
  readonly records: number;
  /** The size of the keys and values of the acknowledged or consumed records. */
  readonly bytes: number;
  readonly failed: number;
  readonly firstFailure: string | undefined;
  /**
   * Latencies since the previous report, in microseconds: from the time at which a record was due or sent until it was
   * acknowledged or consumed.
   */
  readonly latenciesUs: Uint32Array;
  /**
   * The longest pause between acknowledgements of a partition. Includes pauses that have not ended yet, but none that
   * ended before the previous call of `report`. 0 in reports that `report` did not return.
   */
  readonly longestPauseMs: number;
}
