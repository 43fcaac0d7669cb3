import type { Clock } from "../../base/ports.ts";
import { anySignal } from "../../base/waiting.ts";
import { QuireError, type ReadOptions, type ReceivedBatch, type Topic } from "../../client/index.ts";

/** Longer than an election and the start of a stream. */
const SILENCE_MS = 10_000;

/**
 * Reads records like `Topic.read`, but fails when no batch arrives for ten seconds. A reader would wait for a partition
 * without a leader forever.
 *
 * @throws QuireError DEADLINE, or the errors of a reader
 */
export async function* timelyBatches<Value>(
  topic: Topic<Value>,
  options: ReadOptions,
  clock: Clock,
): AsyncGenerator<ReceivedBatch<Value>, undefined> {
  const silence = new AbortController();
  const signal = anySignal(options.signal, silence.signal);
  const batches = topic.read({ ...options, signal }).batches();
  const seconds = SILENCE_MS / 1_000;
  const end = (): void =>
    silence.abort(
      new QuireError(
        "DEADLINE",
        `${topic.name} sent no records for ${seconds} s; a partition may have no leader at present`,
      ),
    );
  try {
    for (;;) {
      const timer = clock.after(SILENCE_MS, end);
      const next = await batches.next().finally(() => timer.cancel());
      if (next.done === true) return undefined;
      yield next.value;
    }
  } finally {
    await batches.return(undefined);
  }
}
