import { QuireError } from "../../../base/errors.ts";
import type { Clock } from "../../../base/ports.ts";
import { frameBytes } from "../../../base/records/frame-codec.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import type { Frame } from "../../storage/log.ts";
import type { FetchRequest, FetchResult } from "../data-plane-port.ts";
import type { ConfirmOptions } from "../partition/confirm-read.ts";
import type { PartitionWatch } from "../partition/partition-watch.ts";
import type { ServedPartitions } from "../partition/served-partitions.ts";
import { earliestOffset } from "../readable-range.ts";
import { Cursor, type CursorOptions } from "./cursor.ts";

export interface FetchOptions extends CursorOptions, ConfirmOptions {
  readonly watch: PartitionWatch;
  readonly clock: Clock;
  /** The maximum number of fetches that wait for records at the same time. */
  readonly waitersMax: number;
  waiters: number;
}

/**
 * Returns record batches, beginning with the one that contains the requested offset. Waits until `bytesMin` bytes are
 * available, for at most `waitMsMax`. The wait also ends when the next batch does not fit into the answer, when this
 * broker no longer serves the partition, or when `signal` is aborted.
 */
export async function fetch(options: FetchOptions, request: FetchRequest, signal: AbortSignal): Promise<FetchResult> {
  const cursor = new Cursor(options, request, request.offset);
  const waitUntilMs = options.clock.monotonicMs() + request.waitMsMax;
  const frames: Frame[] = [];
  let bytes = 0;
  let partial: FetchResult | undefined;
  for (;;) {
    throwIfAborted(signal);
    let replica: Replica;
    try {
      const before = cursor.position;
      const more = await cursor.read(request.bytesMax - bytes, frames.length === 0, () => !signal.aborted);
      for (const frame of more) bytes += frameBytes(frame);
      frames.push(...more);
      replica = cursor.check();
      const hasSkipped = request.filter !== undefined && cursor.position > before;
      // Waiting would not help: the next batch is readable but does not fit into the answer, or the caller has aborted
      // the fetch.
      if (more.length === 0 && !hasSkipped && cursor.position < cursor.end(replica)) bytes = Number.POSITIVE_INFINITY;
    } catch (error) {
      // The batches in `partial` are committed, so they are returned even if a later read fails, for example because
      // this broker has lost the leadership.
      if (partial !== undefined && partial.frames.length > 0) return partial;
      throw error;
    }
    partial = fetchResult(options.partitions, replica, cursor, [...frames]);
    const waitMs = waitUntilMs - options.clock.monotonicMs();
    if (
      bytes >= request.bytesMin ||
      waitMs <= 0 ||
      (request.endsWithProgress === true && cursor.position > request.offset)
    )
      return partial;
    // The caller may have aborted the fetch during the read. A signal that is already aborted would not end the wait.
    if (cursor.position >= cursor.end(replica) && !signal.aborted)
      await waitForChange(options, replica, cursor, { waitMs, signal });
  }
}

export const fetchResult = (
  partitions: ServedPartitions,
  replica: Replica,
  cursor: Pick<Cursor, "position" | "end">,
  frames: readonly Frame[],
): FetchResult => ({
  frames,
  readableOffset: cursor.end(replica),
  logStartOffset: earliestOffset(replica),
  nextOffset: cursor.position,
  leader: { nodeId: (replica.serving ? undefined : replica.leader?.nodeId) ?? partitions.self, term: replica.term },
});

/**
 * Resolves when the cursor is no longer caught up, when `waitMs` has passed, or when `signal` is aborted.
 *
 * @throws QuireError THROTTLED
 */
function waitForChange(
  options: FetchOptions,
  replica: Replica,
  cursor: Cursor,
  { waitMs, signal }: { readonly waitMs: number; readonly signal: AbortSignal },
): Promise<void> {
  if (options.waiters >= options.waitersMax) {
    throw new QuireError(
      "THROTTLED",
      `${options.waiters} fetches wait for records on this broker, which is the limit; ` +
        "set max_wait_ms to 0, or use Subscribe",
      {
        details: { waiters: options.waiters, limit: options.waitersMax },
        retryAfterMs: 500,
      },
    );
  }
  options.waiters += 1;
  return new Promise((resolve) => {
    const end = (): void => {
      options.waiters -= 1;
      unwatch();
      timer.cancel();
      signal.removeEventListener("abort", end);
      resolve();
    };
    const unwatch = options.watch.watch(replica, () => {
      if (!cursor.isCaughtUp(replica)) end();
    });
    const timer = options.clock.after(waitMs, end);
    signal.addEventListener("abort", end, { once: true });
  });
}

function throwIfAborted(signal: AbortSignal): void {
  if (signal.aborted) throw new QuireError("CANCELLED", "the fetch was cancelled by its caller");
}
