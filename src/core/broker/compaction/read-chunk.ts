import { logIndex } from "../../../base/ids.ts";
import { Compression } from "../../../base/records/record-batch.ts";
import { EntryKind, type Replica } from "../../replica/replica-ports.ts";
import { corruptEntry } from "../formats/corrupt-entry.ts";
import type { RecordCodec } from "../formats/record-codec.ts";
import type { Chunk, ChunkDirectory } from "./chunk-directory.ts";
import { decodeFragments, type Fragment } from "./fragments.ts";
import { type ChunkStep, decodeStep } from "./pass-steps.ts";

export type ChunkLog = Pick<Replica["log"], "read" | "logStart">;

export interface ReadChunk {
  /** The fragments within the range of the chunk, hidden ones too. */
  readonly fragments: readonly Fragment[];
  readonly isCompressed: boolean;
}

/**
 * Reads a chunk. Without `records`, the bodies of the fragments are empty.
 *
 * A chunk that the log no longer has is empty. Either a pass has replaced it during the read, which the caller must
 * check, or an operator has recovered the partition from an incomplete replica.
 *
 * @throws QuireError LOG_CORRUPT, SHUTTING_DOWN
 */
export async function readChunk(
  log: ChunkLog,
  chunk: Chunk,
  records?: Pick<RecordCodec, "uncompress">,
): Promise<ReadChunk> {
  const step = await readStep(log, chunk.index);
  if (step === undefined) return { fragments: [], isCompressed: false };
  const { table, uncompressedBytes } = step;
  const isCompressed = uncompressedBytes > 0;
  const compressed = {
    baseOffset: step.from,
    batch: { compression: Compression.gzip, uncompressedBytes },
    body: step.bodies,
  };
  const bodies = records && (isCompressed ? await records.uncompress(compressed) : step.bodies);
  return {
    fragments: decodeFragments(table, bodies).filter(
      ({ baseOffset }) => baseOffset >= chunk.from && baseOffset < chunk.to,
    ),
    isCompressed,
  };
}

async function readStep(log: ChunkLog, index: number): Promise<ChunkStep | undefined> {
  try {
    const [frame] = await log.read(logIndex(index), logIndex(index), 0);
    const step = frame?.kind === EntryKind.compactionStep ? decodeStep(frame.body).step : undefined;
    if (step?.kind !== "chunk") throw corruptEntry(`entry ${index} is not a chunk`);
    return step;
  } catch (thrown) {
    if (index <= log.logStart.index) return undefined;
    throw thrown;
  }
}

/**
 * Returns the first compacted fragment that `isWanted` accepts, without its body. Only chunks that end after `from` and
 * that `mayHave` accepts are read. Hidden fragments do not count.
 */
export async function findFragment(
  log: ChunkLog,
  directory: ChunkDirectory,
  {
    from,
    mayHave,
    isWanted,
  }: {
    readonly from: number;
    readonly mayHave: (chunk: Chunk) => boolean;
    readonly isWanted: (fragment: Fragment) => boolean;
  },
): Promise<Fragment | undefined> {
  for (let next = from, chunk = directory.next(next); chunk !== undefined; chunk = directory.next(next)) {
    const fragments = chunk.records > 0 && mayHave(chunk) ? (await readChunk(log, chunk)).fragments : [];
    if (directory.next(next) !== chunk) continue;
    const found = fragments.find(
      (fragment) =>
        !fragment.isHidden &&
        fragment.baseOffset + fragment.recordCount > from &&
        fragment.baseOffset < directory.compactedTo &&
        isWanted(fragment),
    );
    if (found !== undefined) return found;
    next = chunk.to;
  }
  return undefined;
}
