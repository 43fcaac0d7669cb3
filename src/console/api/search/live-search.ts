import type { Clock } from "../../../base/ports.ts";
import type { Topic } from "../../../client/index.ts";
import type { RecordDecoder } from "../../../tools/registry/record-decoder.ts";
import { LIST_PREVIEW_BYTES, recordOf } from "../data.ts";
import type { FoundRecord, SearchLine } from "../messages.ts";
import type { RecordMatcher } from "./record-matcher.ts";
import { SearchPace } from "./search-pace.ts";

/**
 * The interval at which new matches are sent, and the maximum number of them. Nobody can read more, and the newest ones
 * count.
 */
const SEND_MS = 200;
const MATCHES_PER_SEND = 50;
/**
 * Without new records, a line is sent at this interval, because proxies and the console's server close idle
 * connections.
 */
const SILENCE_MS_MAX = 20_000;

export interface LiveSearchOptions {
  readonly topic: Topic<unknown>;
  /** Undefined for all partitions, including those that are added later. */
  readonly partitions: readonly number[] | undefined;
  /** The partitions that are left out, because they have no leader. */
  readonly unavailable?: readonly number[];
  readonly matches: RecordMatcher;
  readonly decoder?: RecordDecoder | undefined;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly write: (line: SearchLine) => Promise<void>;
}

/**
 * Follows the newest records until the signal is aborted. If too many records match, only the newest are sent, and
 * `progress` counts all.
 */
export async function followNewest({
  topic,
  partitions,
  unavailable = [],
  matches,
  decoder,
  clock,
  signal,
  write,
}: LiveSearchOptions): Promise<void> {
  const counts = { scanned: 0, matches: 0 };
  let newest: FoundRecord[] = [];
  const reader = topic.read({
    ...(partitions !== undefined && { partitions }),
    from: "latest",
    outOfRange: "latest",
    signal,
  });
  await reader.started();
  await write({ kind: "progress", ...counts, total: 0, ...(unavailable.length > 0 && { unavailable }) });
  let sending: Promise<void> | undefined;
  const send = async (): Promise<void> => {
    const records = newest;
    newest = [];
    for (const record of records) await write({ kind: "record", record });
    await write({ kind: "progress", ...counts, total: counts.scanned });
  };
  let scannedBefore = 0;
  let sentMs = clock.monotonicMs();
  const timer = clock.every(SEND_MS, () => {
    // A slow browser gets the next matches when it has accepted these.
    if (sending !== undefined || (counts.scanned === scannedBefore && clock.monotonicMs() < sentMs + SILENCE_MS_MAX))
      return;
    scannedBefore = counts.scanned;
    sentMs = clock.monotonicMs();
    sending = send().then(
      () => {
        sending = undefined;
      },
      () => {},
    );
  });
  const pace = new SearchPace(clock, async () => {});
  try {
    for await (const batch of reader.batches()) {
      if (decoder !== undefined) await decoder.prepare(batch);
      for (const record of batch) {
        counts.scanned += 1;
        if (matches(record)) {
          counts.matches += 1;
          if (newest.length === MATCHES_PER_SEND) newest.shift();
          newest.push(recordOf(record, LIST_PREVIEW_BYTES, decoder));
        }
        if (pace.isDue()) await pace.pause();
      }
    }
  } finally {
    timer.cancel();
    // The caller ends the answer next, so no line may follow.
    await sending;
  }
}
