import type { LogIndex } from "../../../src/base/ids.ts";
import type { Frame } from "../../../src/base/records/frame.ts";
import { contentAt, frameBytes, isContentIntact, readFrameHeader } from "../../../src/base/records/frame-codec.ts";
import type { LogPosition } from "../../../src/core/consensus/types.ts";
import type { Log } from "../../../src/core/storage/log.ts";
import type { ReplicaRecord } from "../../../src/core/storage/replica-store.ts";
import { segmentName } from "../../../src/core/storage/segments/segment.ts";
import type { DurableDisk, DurableJournal } from "./durable-journal.ts";

interface Place extends LogPosition {
  readonly path: string;
  readonly from: number;
  readonly to: number;
}

export interface DurableEntriesOptions {
  readonly log: Pick<Log, "bytes" | "segments" | "logStart">;
  /** The folder of the log's segments. */
  readonly folder: string;
  readonly disk: Pick<DurableDisk, "durableBytes">;
  /** The journal, which may have entries before the segments do, and the name of the log in it. */
  readonly journal?: { readonly journal: DurableJournal; readonly record: ReplicaRecord };
}

/**
 * Finds out from the simulated disk, and not from the log, which entries of a log are on disk. It remembers the place
 * of each appended entry in its segment until the disk has it, there or in the journal.
 */
export class DurableEntries {
  readonly #options: DurableEntriesOptions;
  /** In log order. */
  #waiting: Place[] = [];

  constructor(options: DurableEntriesOptions) {
    this.#options = options;
  }

  /** Call this right after the log has appended the frames. */
  appended(frames: readonly Frame[]): void {
    const { log, folder } = this.#options;
    const whole = [...log.segments()];
    const firstOf = (before: number): number => (whole[before - 1]?.last.index ?? log.logStart.index) + 1;
    let segment = whole.length;
    let end = log.bytes - whole.reduce((sum, { bytes }) => sum + bytes, 0);
    const places: Place[] = [];
    for (const frame of [...frames].reverse()) {
      const { index, term } = frame;
      while (index < firstOf(segment)) {
        segment -= 1;
        end = whole[segment]?.bytes ?? 0;
      }
      const from = end - frameBytes(frame);
      places.push({ index, term, path: `${folder}/${segmentName(firstOf(segment) as LogIndex)}`, from, to: end });
      end = from;
    }
    this.#waiting.push(...places.reverse());
  }

  /** Call this when the log truncates its entries from `from` on. */
  truncated(from: LogIndex): void {
    this.#waiting = this.#waiting.filter(({ index }) => index < from);
    const { journal } = this.#options;
    journal?.journal.truncated(journal.record, from);
  }

  /**
   * Call this when the log reports its entries up to `last` as synced. Returns the last one that really is on disk;
   * undefined if there are no new ones.
   */
  synced(last: LogPosition): LogPosition | undefined {
    let through: LogPosition | undefined;
    let count = 0;
    for (const place of this.#waiting) {
      const { index, term } = place;
      if (index > last.index || !(this.#isInSegment(place) || this.#isInJournal(place))) break;
      through = { index, term };
      count += 1;
    }
    this.#waiting.splice(0, count);
    return through;
  }

  #isInJournal(at: LogPosition): boolean {
    const { journal } = this.#options;
    return journal?.journal.has(journal.record, at) ?? false;
  }

  /** Compares the frame, because the bytes of a former frame at the same place may be on disk. */
  #isInSegment({ index, term, path, from, to }: Place): boolean {
    const bytes = this.#options.disk.durableBytes(path, from, to);
    const header = bytes === undefined ? "short" : readFrameHeader(bytes, 0);
    if (bytes === undefined || typeof header === "string") return false;
    return header.index === index && header.term === term && isContentIntact(header, contentAt(bytes, 0, header));
  }
}
