import type { Frame } from "../../../base/records/frame.ts";
import { frameBytes } from "../../../base/records/frame-codec.ts";
import { firstPosition } from "../formats/first-position.ts";
import type { RecordCodec } from "../formats/record-codec.ts";
import type { Chunk } from "./chunk-directory.ts";
import { endOfFragment, type Fragment, frameOfFragment } from "./fragments.ts";
import { type ChunkLog, readChunk } from "./read-chunk.ts";

const CHUNKS_MAX = 8;

export interface ChunkRequest {
  readonly from: number;
  /** The end of the chunk's readable part. */
  readonly to: number;
  readonly bytesMax: number;
  readonly atLeastOne: boolean;
  readonly withHidden?: boolean;
}

/**
 * Keeps the chunks of which consumers or queue groups have read only a part, so that small reads do not read a whole
 * chunk each. One cache serves all partitions.
 */
export class ChunkCache {
  readonly #records: Pick<RecordCodec, "uncompress">;
  /** In the order of their last use. */
  readonly #fragments = new Map<Chunk, readonly Fragment[]>();

  constructor(records: Pick<RecordCodec, "uncompress">) {
    this.#records = records;
  }

  find(chunk: Chunk): readonly Fragment[] | undefined {
    return this.#fragments.get(chunk);
  }

  /** Returns the fragments, hidden ones too. @throws QuireError as `readChunk` */
  async load(log: ChunkLog, chunk: Chunk): Promise<readonly Fragment[]> {
    return (await readChunk(log, chunk, this.#records)).fragments;
  }

  /**
   * Returns the batches for a consumer's request, and the offset at which the next one continues. Keeps the fragments
   * if some are left.
   */
  take(
    chunk: Chunk,
    fragments: readonly Fragment[],
    { from, to, bytesMax, atLeastOne, withHidden }: ChunkRequest,
  ): { readonly frames: Frame[]; readonly next: number } {
    const frames: Frame[] = [];
    let bytes = 0;
    let at = firstPosition(fragments.length, (position) => endOfFragment(fragments[position] as Fragment) > from);
    this.drop(chunk);
    for (let fragment = fragments[at]; fragment !== undefined && fragment.baseOffset < to; fragment = fragments[++at]) {
      if (fragment.isHidden && withHidden !== true) continue;
      const frame = frameOfFragment(fragment, chunk.index);
      bytes += frameBytes(frame);
      if (bytes > bytesMax && !(atLeastOne && frames.length === 0)) {
        this.keep(chunk, fragments);
        return { frames, next: Math.max(from, fragment.baseOffset) };
      }
      frames.push(frame);
    }
    return { frames, next: to };
  }

  drop(chunk: Chunk): void {
    this.#fragments.delete(chunk);
  }

  keep(chunk: Chunk, fragments: readonly Fragment[]): void {
    this.drop(chunk);
    if (this.#fragments.size >= CHUNKS_MAX)
      for (const oldest of this.#fragments.keys()) if (this.#fragments.delete(oldest)) break;
    this.#fragments.set(chunk, fragments);
  }
}
