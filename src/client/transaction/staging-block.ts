import { assert } from "../../base/assert.ts";
import { KIB } from "../../base/limits.ts";
import { ownBuffer } from "../../base/own-buffer.ts";

export const STAGING_BLOCK_BYTES = 64 * KIB;

/** The block that is being filled. */
let open: StagingBlock | undefined;
/** Full blocks whose values are all released. The references are weak, so that an idle program gets the memory back. */
const spare: WeakRef<StagingBlock>[] = [];

/**
 * Memory for the values of staged records. Values share blocks, because allocating a buffer costs more than copying
 * some kilobytes. Blocks are reused, because they live long enough to become old objects, and V8 collects its whole
 * heap for every few dozen megabytes of such buffers.
 *
 * A block with a value that is never released is not reused. The garbage collector frees it.
 *
 * @internal
 */
export class StagingBlock {
  readonly memory = ownBuffer(STAGING_BLOCK_BYTES);
  /** The position after the last value. */
  end = 0;
  #values = 0;

  /**
   * Copies a value into a block, and returns that block. The copy ends at `end`, and does not change until it is
   * released.
   */
  static add(value: Uint8Array): StagingBlock {
    if (open === undefined || open.end + value.length > STAGING_BLOCK_BYTES) open = emptyBlock();
    open.memory.set(value, open.end);
    open.end += value.length;
    open.#values += 1;
    return open;
  }

  /** Reports that one of the values is no longer needed. */
  release(): void {
    assert(this.#values > 0, "each value is released once");
    if (--this.#values > 0) return;
    this.end = 0;
    if (this !== open) spare.push(new WeakRef(this));
  }
}

function emptyBlock(): StagingBlock {
  while (spare.length > 0) {
    const block = spare.pop()?.deref();
    if (block !== undefined) return block;
  }
  return new StagingBlock();
}
