import type { ScopedName } from "../queues/served-queue.ts";

/**
 * Counts the records of one client for each topic. Only the broker that has the client's connection has its log, so a
 * forwarded request is not counted again. Count only in topics that exist, and after the permissions were checked.
 */
export interface TrafficLog {
  /** Counts records that were stored. @param exchange the exchange to which the client has published them */
  wrote(topic: string, records: number, exchange?: ScopedName): void;
  /** Counts the answer for one partition to a client that polls. Call it also if the answer has no records. */
  fetched(topic: string, partition: number, nextOffset: number, records: number): void;
  /** Lists a reader until it is closed. */
  openReader(topic: string, options?: ReaderOptions): ReaderLog;
}

export interface ReaderOptions {
  /**
   * The consumer group for which the client reads, or empty for none. If that is unknown, a client that is a member of
   * one of the topic's groups is taken to read for that group.
   */
  readonly group?: string | undefined;
  /** The stream through which the client reads the topic. */
  readonly stream?: ScopedName | undefined;
}

export interface ReaderLog {
  /** Counts records, and notes the position. Call it with 0 records for the start, and after a seek. */
  sent(partition: number, nextOffset: number, records: number): void;
  /** Idempotent. */
  close(): void;
}
