import type { Frame } from "../../base/frame.js";
import { frameBytes } from "../../base/frame-codec.js";
import type { RecordCodec } from "../queues/record-codec.js";
import { firstPosition } from "../queues/state/first-position.js";
import type { Chunk } from "./chunk-directory.js";
import { type ChunkLog, readChunk } from "./read-chunk.js";
import { endOfRun, frameOfRun, type Run } from "./runs.js";

const CHUNKS_MAX = 8;

export interface ChunkRequest {
  readonly from: number;
  /** The end of the chunk's readable part. */
  readonly to: number;
  readonly bytesMax: number;
  readonly atLeastOne: boolean;
}

/** Keeps the chunks of which consumers have read only a part, so that small reads do not read a whole chunk each. One cache serves all partitions. */
export class ChunkCache {
  readonly #records: Pick<RecordCodec, "uncompress">;
  /** In the order of their last use. */
  readonly #runs = new Map<Chunk, readonly Run[]>();

  constructor(records: Pick<RecordCodec, "uncompress">) {
    this.#records = records;
  }

  find(chunk: Chunk): readonly Run[] | undefined {
    return this.#runs.get(chunk);
  }

  /** Returns the runs that consumers can read. @throws QuireError as `readChunk` */
  async load(log: ChunkLog, chunk: Chunk): Promise<readonly Run[]> {
    return (await readChunk(log, chunk, this.#records)).runs.filter(({ isHidden }) => !isHidden);
  }

  /** Returns the batches for a request, and the offset at which the next one continues. Keeps the runs if some are left. */
  take(chunk: Chunk, runs: readonly Run[], { from, to, bytesMax, atLeastOne }: ChunkRequest): { readonly frames: Frame[]; readonly next: number } {
    const frames: Frame[] = [];
    let bytes = 0;
    let at = firstPosition(runs.length, (position) => endOfRun(runs[position] as Run) > from);
    this.#runs.delete(chunk);
    for (let run = runs[at]; run !== undefined && run.baseOffset < to; run = runs[++at]) {
      const frame = frameOfRun(run, chunk.index);
      bytes += frameBytes(frame);
      if (bytes > bytesMax && !(atLeastOne && frames.length === 0)) {
        this.#keep(chunk, runs);
        return { frames, next: Math.max(from, run.baseOffset) };
      }
      frames.push(frame);
    }
    return { frames, next: to };
  }

  #keep(chunk: Chunk, runs: readonly Run[]): void {
    if (this.#runs.size >= CHUNKS_MAX) for (const oldest of this.#runs.keys()) if (this.#runs.delete(oldest)) break;
    this.#runs.set(chunk, runs);
  }
}
