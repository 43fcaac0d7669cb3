import { InvariantError } from "../../../base/assert.ts";
import { type LogIndex, logIndex } from "../../../base/ids.ts";
import { decodeCheckedJson } from "../checked-json.ts";
import { type Files, makeLastingFolder, syncFile, withFile, writeFully } from "../files.ts";
import { isDamage } from "../log.ts";
import type { Findings, LogVerifier, VerifiedSegment, VerifierHost } from "../log-verifier.ts";
import { CHECKPOINT_NAME, decodeCheckpoint } from "./checkpoint.ts";
import type { LogState } from "./log-state.ts";
import type { LogWriter } from "./log-writer.ts";
import type { OffsetIndex, Place } from "./offset-index.ts";
import type { OpenSegments } from "./open-segments.ts";
import { indexName, type Segment, segmentName } from "./segment.ts";
import { SegmentVerification, syncedEndOf } from "./segment-verification.ts";
import { UncachedFile } from "./uncached-file.ts";

interface SegmentedVerifierOptions {
  readonly files: Files;
  readonly folder: string;
  readonly state: LogState;
  readonly writer: Pick<LogWriter, "durable" | "exclusively">;
  readonly openSegments: OpenSegments;
  /** Stops the log if the write fails. */
  readonly writeCheckpoint: () => Promise<void>;
  /** @throws QuireError if the log is closed or has failed */
  readonly assertUsable: () => void;
}

const NOTHING: Findings = { repaired: [], hasObsoleteDamage: false, damage: undefined };

/**
 * Verifies and repairs the files of an open `SegmentedLog`. See "Verification" in `storage/README.md`.
 *
 * Damage in trimmed entries is obsolete once a snapshot and a checkpoint cover it, because neither a reader nor a start
 * reaches it then.
 */
export class SegmentedVerifier implements LogVerifier {
  readonly #options: SegmentedVerifierOptions;

  constructor(options: SegmentedVerifierOptions) {
    this.#options = options;
  }

  async verifyCheckpoint(host: VerifierHost): Promise<Findings> {
    if (decodeCheckpoint(await this.#readAll(CHECKPOINT_NAME, host)) !== undefined) return NOTHING;
    const obstacle = await this.#change(host, undefined, () => this.#writeCheckpoint());
    if (obstacle === undefined) return { ...NOTHING, repaired: [CHECKPOINT_NAME] };
    return { ...NOTHING, damage: { file: CHECKPOINT_NAME, startOffset: 0, endOffset: 0, obstacle } };
  }

  async verifySegment(from: LogIndex, host: VerifierHost): Promise<VerifiedSegment | undefined> {
    const { state, writer, assertUsable } = this.#options;
    assertUsable();
    const start = logIndex(Math.max(from, state.logStart.index + 1));
    const segment = start > writer.durable.index ? undefined : state.segmentOf(start);
    if (segment === undefined) return undefined;
    const { first } = segment;
    const end = syncedEndOf(segment, writer.durable);
    const isCurrent = this.#watch(segment, logIndex(end.index - 1));
    const name = segmentName(first);
    const file = this.#open(name, end.position, host);
    const verification = new SegmentVerification(name, {
      segment,
      end,
      state,
      file,
      host,
      isCurrent,
      overwrite: (bytes, position) =>
        this.#change(host, segment, async () => {
          if (isCurrent()) await this.#overwrite(segment, bytes, position);
        }),
      placeAfter: (index) => this.#placeAfter(segment, index),
    });
    await verification.run().finally(() => file.close());
    if (!isCurrent()) return { ...NOTHING, first, next: first };
    const { isRepaired, hasObsoleteDamage, damage } = verification;
    // After a crash, recovery would cut the log at damage that no checkpoint covers.
    if (hasObsoleteDamage && segment === state.head) await this.#change(host, undefined, () => this.#writeCheckpoint());
    const isWhole = damage === undefined && !hasObsoleteDamage;
    const repaired = isRepaired && damage === undefined ? [name] : [];
    // The segment that the log writes to has its offset index in memory and in the checkpoint.
    const hasIndexFile = (): boolean =>
      isCurrent() && segment !== state.head && segment.index === undefined && segment.bytes === end.position;
    if (isWhole && (await this.#repairIndex(segment, verification.index, { host, hasIndexFile })))
      repaired.push(indexName(first));
    // Entries that were appended during the pass may have gone to a deleted file, which the repair has replaced.
    const isRepeated = isRepaired && damage === undefined && segment.bytes > end.position;
    const next = isRepeated ? first : logIndex(Math.max(end.index, segment.last + 1));
    return { first, next, repaired, hasObsoleteDamage, damage };
  }

  /**
   * Returns a function that tells whether the files still have this segment through entry `last`. The verifier calls it
   * after each wait, so that truncation and retention never look like damage.
   */
  #watch(segment: Segment, last: LogIndex): () => boolean {
    const { state, writer, assertUsable } = this.#options;
    const term = state.termAt(last);
    return () => {
      assertUsable();
      return state.segmentOf(last) === segment && state.termAt(last) === term && writer.durable.index >= last;
    };
  }

  /**
   * Saves the offset index again unless its file is intact. Returns whether the file was damaged. A missing or empty
   * file is no damage, because the file is not synced.
   */
  async #repairIndex(
    segment: Segment,
    index: OffsetIndex,
    { host, hasIndexFile }: { readonly host: VerifierHost; readonly hasIndexFile: () => boolean },
  ): Promise<boolean> {
    const { files, folder, openSegments } = this.#options;
    const name = indexName(segment.first);
    if (!hasIndexFile() || decodeCheckedJson(await this.#readAll(name, host)) !== undefined) return false;
    let isDamaged = false;
    await this.#change(host, undefined, async () => {
      if (!hasIndexFile()) return;
      isDamaged = ((await files.size(`${folder}/${name}`)) ?? 0) > 0;
      await openSegments.saveIndex(folder, { ...segment, index });
    });
    return isDamaged;
  }

  async #overwrite(segment: Segment, bytes: Buffer, position: number): Promise<void> {
    const { files, folder, openSegments } = this.#options;
    // The write group of a damaged header is unknown. After the checkpoint, recovery could take the guessed one for a
    // truncated entry, so the checkpoint must cover the entry first.
    await this.#writeCheckpoint();
    const path = `${folder}/${segmentName(segment.first)}`;
    const isMissing = (await files.size(path)) === undefined;
    await withFile(files, path, isMissing ? "create" : "write", async (file) => {
      await new Promise<void>((resolve, reject) =>
        writeFully(file, [bytes], position, (error) => (error === null ? resolve() : reject(error))),
      );
      await syncFile(file);
    });
    if (isMissing) await files.syncFolder(folder);
    // Readers may have a deleted file open, or an offset index that ends at the damage.
    openSegments.forget(segment);
  }

  async #writeCheckpoint(): Promise<void> {
    const { files, folder, writeCheckpoint } = this.#options;
    if ((await files.list(folder)) === undefined) await makeLastingFolder(files, folder);
    await writeCheckpoint();
  }

  /**
   * Changes files while the writer pauses. Returns the obstacle if the change fails. The log continues in that case,
   * because none of its own writes was unsynced.
   */
  async #change(
    host: VerifierHost,
    segment: Segment | undefined,
    change: () => Promise<void>,
  ): Promise<string | undefined> {
    const { writer, assertUsable } = this.#options;
    if (!host.hasRoom()) return "the disk is full";
    try {
      await writer.exclusively(segment, async () => {
        assertUsable();
        await change();
      });
      return undefined;
    } catch (error) {
      if (error instanceof InvariantError) throw error;
      assertUsable();
      return `a write has failed (${(error as Error).message})`;
    }
  }

  async #placeAfter(segment: Segment, index: number): Promise<Place | undefined> {
    const { folder, openSegments, state, assertUsable } = this.#options;
    assertUsable();
    // A removed segment must not be opened again, because its file would keep its space.
    if (state.segmentOf(segment.first) !== segment) return undefined;
    return openSegments
      .use(folder, segment, async (_, places) => places.afterIndex(index) ?? indexedEndOf(segment))
      .catch((error: unknown) => (isDamage(error) ? undefined : Promise.reject(error)));
  }

  /** Returns the readable bytes of a small file. It is opened once, so a replacement does not look like damage. */
  #readAll(name: string, host: VerifierHost): Promise<Buffer> {
    const file = this.#open(name, Number.POSITIVE_INFINITY, host);
    return file.readAll().finally(() => file.close());
  }

  #open(name: string, end: number, host: VerifierHost): UncachedFile {
    const { files, folder, assertUsable } = this.#options;
    // Stops when the log closes. Each read of an unreadable file takes a second, and a repair reads every entry.
    const pace = (bytes: number): Promise<void> => host.pace({ bytes, entries: 0 }).then(assertUsable);
    return new UncachedFile({ files, path: `${folder}/${name}`, end, pace });
  }
}

/**
 * Returns the end of a segment, and adds it to the offset index of a growing one. Otherwise a damaged header would also
 * hide the entries that are appended later.
 */
function indexedEndOf(segment: Segment): Place {
  const end = { index: segment.last + 1, offset: segment.endOffset, position: segment.bytes };
  segment.index?.offer(end, segment.maxTimestampMs, 1);
  return end;
}
