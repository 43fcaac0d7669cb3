import type { Clock } from "../../base/ports.ts";
import type { SendBuffer } from "./send-buffer.ts";
import type { TopicWriter } from "./topic-writer.ts";

/**
 * Idle writers are released whenever this many writers have been created. Each release can use up an epoch, of which a
 * named producer has only 8,192 at a time.
 */
export const WRITERS_PER_RELEASE = 1_000;
/**
 * A writer stays at least this long after its last send, so that a program that uses many topics in turn keeps their
 * writers.
 */
export const WRITER_IDLE_MS = 60_000;

export interface TopicWritersParts {
  readonly create: (topic: string) => TopicWriter;
  readonly buffer: SendBuffer;
  readonly clock: Clock;
}

/**
 * Keeps at most one writer for each topic, and releases idle ones. All `Topic` objects of a topic share its writer,
 * which keeps their records in order.
 */
export class TopicWriters {
  readonly #parts: TopicWritersParts;
  readonly #writers = new Map<string, TopicWriter>();
  #created = 0;

  constructor(parts: TopicWritersParts) {
    this.#parts = parts;
  }

  all(): TopicWriter[] {
    return [...this.#writers.values()];
  }

  /**
   * Returns the writer of a topic. A caller that keeps the writer must hold it, or check `isReleased` before each use.
   */
  writerOf(topic: string): TopicWriter {
    const known = this.#writers.get(topic);
    if (known !== undefined) return known;
    this.#created += 1;
    if (this.#created % WRITERS_PER_RELEASE === 0) this.#releaseIdle();
    const writer = this.#parts.create(topic);
    this.#writers.set(topic, writer);
    return writer;
  }

  #releaseIdle(): void {
    const { buffer, clock } = this.#parts;
    // A writer does not know which of its sends wait for room in the send buffer. It has none if its last send is older
    // than all of them.
    const sinceMs = Math.min(clock.monotonicMs() - WRITER_IDLE_MS, buffer.oldestWaitingMs());
    for (const [topic, writer] of this.#writers) {
      if (!writer.isIdleSince(sinceMs)) continue;
      writer.release();
      this.#writers.delete(topic);
    }
  }
}
