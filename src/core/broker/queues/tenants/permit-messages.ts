/** The messages between the partitions of a group and its `TenantAllocator`. */
import type { TenantLimits } from "../../../../base/queues/tenant-limits.ts";
import { ByteReader, ByteWriter } from "../../formats/bytes.ts";

/**
 * Rows of numbers in base64, because JSON takes several times as long for the ids of tenants. They are doubles, or,
 * after `SHORT`, signed numbers of `bytes.ts`.
 */
type Rows = string;

/** No character of base64. */
const SHORT = ".";

export interface TenantReport {
  readonly partition: number;
  readonly term: number;
  /** Rises within a term whenever the partition gives up its permits and reports everything again. */
  readonly session: number;
  /** Counts the reports of a session from 0. A report is repeated unchanged until it is answered. */
  readonly sequence: number;
  /** The term of the allocator that has answered the previous report. */
  readonly lender: number;
  /** The `signatureOf` the limits that the partition knows. */
  readonly limits: string;
  /** Whether the session has now reported all running jobs, starts and pauses. */
  readonly isComplete: boolean;
  /** A tenant, the time since its last start (Infinity for none), and the rest of its pause. */
  readonly times: Rows;
  /**
   * A tenant, its running jobs, its unused permits, the permits that it wants, its highest priority, and its starts
   * since its last row.
   */
  readonly claims: Rows;
}

export interface TenantAnswer {
  /** The term of the controller. */
  readonly lender: number;
  /**
   * `unknown`: the partition must begin a new session. `closed`: the allocator waits for other partitions. `more`:
   * further permits did not fit.
   */
  readonly status: "unknown" | "closed" | "open" | "more";
  /** A tenant and its further permits, or `RECALL`. */
  readonly permits: Rows;
}

/** The partition must give back the unused permits of the tenant. */
export const RECALL = -1;

/** A request or its answer has at most about twice this many rows, which take a few milliseconds. */
const ROWS_MAX = 8_192;

/** Returns the rows that the next of `partitions` may add to a message which has `rows`. */
export const roomFor = (partitions: number, rows: number): number =>
  Math.max(ROWS_MAX - rows, Math.ceil(ROWS_MAX / partitions));

export const signatureOf = ({ concurrency, rate, ratePeriodMs }: TenantLimits): string =>
  `${concurrency} ${rate}/${ratePeriodMs}`;

export function packRows(values: ArrayLike<number>): Rows {
  if (values.length === 0) return "";
  const view = new DataView(new ArrayBuffer(8 * values.length));
  for (let at = 0; at < values.length; at++) view.setFloat64(8 * at, values[at] as number, true);
  return Buffer.from(view.buffer).toString("base64");
}

/** Like `packRows`, for whole numbers. A claim then takes about 13 bytes instead of 48. */
export function packShortRows(values: ArrayLike<number>): Rows {
  if (values.length === 0) return "";
  const writer = new ByteWriter();
  for (let at = 0; at < values.length; at++) writer.signed(values[at] as number);
  return SHORT + writer.written.toString("base64");
}

function readShortRows(rows: Rows, visit: (next: () => number) => void): void {
  const reader = new ByteReader(Buffer.from(rows.slice(SHORT.length), "base64"));
  const next = (): number => reader.signed();
  while (reader.hasMore) visit(next);
}

/** Calls `visit` for each row. It must call `next` once for each column. */
export function readRows(rows: Rows | Buffer, visit: (next: () => number) => void): void {
  if (rows.length === 0) return;
  if (typeof rows === "string" && rows.startsWith(SHORT)) return readShortRows(rows, visit);
  const bytes = typeof rows === "string" ? Buffer.from(rows, "base64") : rows;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let at = 0;
  const next = (): number => view.getFloat64(8 * at++, true);
  while (8 * at < bytes.length) visit(next);
}
