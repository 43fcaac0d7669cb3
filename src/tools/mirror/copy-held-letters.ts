/**
 * Copies the dead letters that hold keys. If they counted as done like the others, the target would run the jobs that
 * wait behind them.
 */

import { backupLimits } from "../../base/limits.ts";
import type { HeldDeadLetter, Range } from "../../base/records/copied-batch.ts";
import { queueSubject } from "./findings.ts";
import { without } from "./finished-jobs.ts";
import { at, type MirrorContext } from "./mirror-context.ts";
import type { JobProgress } from "./mirror-source.ts";
import type { PartitionMirror } from "./partition-mirror.ts";

const UNHELD_KEYS =
  "has dead letters that hold keys only in the source, so workers in the target would run the jobs behind them; " +
  "retry or discard these dead letters in the source, and let the retried ones finish before you switch";

export interface MirroredPartition {
  /** The name of the topic in the target. */
  readonly copy: string;
  readonly partition: PartitionMirror;
  /** All partitions of the topic that are being copied, by their numbers. */
  readonly all: readonly PartitionMirror[];
}

/**
 * Copies the changes before the offset `end`. Returns the jobs that were finished in the source when its dead letters
 * were read.
 */
export async function copyHeldLetters(
  context: MirrorContext,
  mirrored: MirroredPartition,
  group: string,
  end: number,
): Promise<readonly Range[]> {
  const { source, findings } = context;
  const { source: place, writer } = mirrored.partition;
  const readCopy = (): Promise<JobProgress> =>
    at("target", context.finishedInTarget({ ...place, topic: mirrored.copy, group }, 0, { withHeld: true }));
  // The target is read first, so that a dead letter which only the target has is no newer one from another mirror.
  const copy = await readCopy();
  const original = await at("source", source.finishedJobs({ ...place, group }, 0, { withHeld: true }));
  let lacking: Letters = except(original.held, copy.held).filter(({ offset }) => offset < end);
  const gone = except(copy.held, original.held);
  if (lacking.length + gone.length > 0) {
    const retried = unfinished(gone, original);
    const change = { group, offset: 0 };
    for (const some of pages(except(gone, retried)))
      await at("target", writer.setQueuePositions([{ ...change, freed: offsetsOf(some) }]));
    for (const some of pages(retried))
      await at("target", writer.setQueuePositions([{ ...change, retried: offsetsOf(some) }]));
    const storable = await withRecords(context, mirrored, unfinished(lacking, copy));
    for (const held of pages(storable)) await at("target", writer.setQueuePositions([{ ...change, held }]));
    if (storable.length > 0) lacking = except(lacking, (await readCopy()).held);
  }
  if (lacking.length > 0) findings.notice(queueSubject({ ...place, group }), UNHELD_KEYS);
  return original.finished;
}

type Letters = readonly HeldDeadLetter[];

const offsetsOf = (letters: Letters): number[] => letters.map(({ offset }) => offset);

function except(letters: Letters, others: Letters): Letters {
  const offsets = new Set(offsetsOf(others));
  return letters.filter(({ offset }) => !offsets.has(offset));
}

function unfinished(letters: Letters, { finished }: JobProgress): Letters {
  const ranges = letters.map(({ offset }) => ({ from: offset, to: offset + 1 }));
  const offsets = new Set(without(ranges, finished).map(({ from }) => from));
  return letters.filter(({ offset }) => offsets.has(offset));
}

function* pages(letters: Letters): Generator<Letters> {
  for (let first = 0; first < letters.length; first += backupLimits.deadLettersAtOnce)
    yield letters.slice(first, first + backupLimits.deadLettersAtOnce);
}

/**
 * A group that began after compaction counts removed records as unfinished. A dead letter without its record would stop
 * the group when it is retried.
 */
async function withRecords(
  { target }: MirrorContext,
  { copy, partition }: MirroredPartition,
  letters: Letters,
): Promise<Letters> {
  const place = { topic: copy, partition: partition.source.partition };
  const found: HeldDeadLetter[] = [];
  for (const [i, letter] of letters.entries()) {
    const read = target.copier().read(place, letter.offset, { bytesMax: 1, withHidden: true });
    const { batches, logStartOffset, compactedOffset = 0 } = await at("target", read);
    if (letter.offset >= compactedOffset) return [...found, ...letters.slice(i)];
    // Retention keeps the records of unfinished jobs.
    if (letter.offset < logStartOffset || batches[0]?.baseOffset === letter.offset) found.push(letter);
  }
  return found;
}
