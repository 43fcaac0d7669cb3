/** Reads the records that a broker has set aside after a rollback. It changes no file, so the broker may run. */
import { join } from "node:path";
import { QuireError } from "../../base/errors.ts";
import { indexPlus, offset } from "../../base/ids.ts";
import { MIB } from "../../base/limits.ts";
import { noOpMetrics } from "../../base/ports.ts";
import { EntryKind } from "../../base/records/entry-kind.ts";
import { BodyFormat, type Frame, hasPlainBody } from "../../base/records/frame.ts";
import { ABOUT_LOSS, type Loss, readLoss } from "../../core/rollback/lost-records.ts";
import { TailCache } from "../../core/storage/cache/tail-cache.ts";
import { RetryingFiles } from "../../core/storage/disk/retrying-files.ts";
import type { Log } from "../../core/storage/log.ts";
import { logKeyOf } from "../../core/storage/replica-store.ts";
import { openSegmentedLog } from "../../core/storage/segments/open-segmented-log.ts";
import { OpenSegments } from "../../core/storage/segments/open-segments.ts";
import { systemPorts } from "../../node/broker-ports.ts";
import { recordCodec } from "../../node/record-codec.ts";
import { RecordsCursor } from "../../wire/codecs/records-codec.ts";
import { OverlayFiles } from "./overlay-files.ts";
import { LOG_SETTINGS } from "./replica-copy.ts";

export interface LostRecord {
  readonly partition: number;
  readonly offset: number;
  readonly timestampMs: number;
  readonly keyBytes: Buffer | undefined;
  readonly valueBytes: Buffer | undefined;
  readonly headers: readonly { readonly key: string; readonly value: Buffer; readonly isNull?: true }[];
  /** The outcome of its transaction is unknown. */
  readonly isTransactional: boolean;
}

/** @throws QuireError INVALID_FIELD if the folder is not that of a loss */
export async function lossIn(folder: string): Promise<Loss> {
  const loss = await readLoss(systemPorts.files, folder);
  if (loss === undefined) {
    throw new QuireError(
      "INVALID_FIELD",
      `${folder} has no readable file '${ABOUT_LOSS}'; name one of the folders in lost-records, in a broker's data folder`,
    );
  }
  return loss;
}

/**
 * Yields the lost records in the order of their offsets.
 *
 * @throws QuireError as `lossIn`; LOG_CORRUPT
 */
export async function* readLostRecords(folder: string): AsyncIterable<LostRecord> {
  const loss = await lossIn(folder);
  const path = join(folder, logKeyOf(loss));
  if ((await systemPorts.files.list(path)) === undefined) return;
  const log = await openCopy(path);
  try {
    const from = offset(Math.max(loss.fromOffset ?? 0, log.startOffset));
    if (from >= log.endOffset) return;
    for (let next = await log.indexOfOffset(from); next <= log.lastIndex;) {
      const frames = await log.read(next, log.lastIndex, MIB);
      for (const frame of frames) if (frame.kind === EntryKind.records) yield* recordsOf(frame, loss.partition);
      next = indexPlus(next, frames.length);
    }
  } finally {
    await log.close();
  }
}

function openCopy(folder: string): Promise<Log> {
  const { clock } = systemPorts;
  const files = new RetryingFiles(new OverlayFiles(systemPorts.files), clock);
  return openSegmentedLog({
    files,
    folder,
    clock,
    time: { now: () => ({ earliestMs: 0, latestMs: 0, isCertain: false }) },
    settings: LOG_SETTINGS,
    callbacks: { onSynced: () => undefined, onFailed: () => undefined },
    tailCache: new TailCache(MIB, clock),
    openSegments: new OpenSegments(files, 1),
    syncSeconds: noOpMetrics.histogram("quire_log_sync_duration_seconds", {}),
    isNew: false,
    bootId: "",
  });
}

async function* recordsOf(frame: Frame, partition: number): AsyncIterable<LostRecord> {
  const { baseOffset, batch, isTransactional } = frame;
  const cursor = new RecordsCursor(await plainBodyOf(frame));
  for (let at = 0; cursor.next(); at++) {
    yield {
      partition,
      offset: baseOffset + at,
      timestampMs: batch.baseTimestampMs + cursor.timestampDeltaMs,
      keyBytes: cursor.key,
      valueBytes: cursor.value,
      headers: cursor.headers().map(({ key, value, isNull }) => (isNull ? { key, value, isNull } : { key, value })),
      isTransactional,
    };
  }
}

async function plainBodyOf(frame: Frame): Promise<Buffer> {
  const { baseOffset, batch, body, bodyFormat } = frame;
  if (hasPlainBody(frame)) return body;
  if (bodyFormat !== BodyFormat.kafkaBatch) return recordCodec.uncompress(frame);
  return recordCodec.fromKafka({ baseOffset, baseTimestampMs: batch.baseTimestampMs, body }, async () => undefined);
}
