import { Slots, withSlot } from "../../../../base/algorithms/slots.js";
import { QuireError } from "../../../../base/errors.js";
import { MIB } from "../../../../base/limits.js";
import type { Clock } from "../../../../base/ports.js";
import type { Frame } from "../../../../base/records/frame.js";
import { decodeFrames } from "../../../../base/records/frame-codec.js";
import { firstPosition } from "../../formats/first-position.js";
import { type Block, type Outline, readOutline } from "../objects/log-object.js";
import { keyOf } from "../objects/object-names.js";
import { DamagedPart } from "../objects/pages.js";
import type { StoredPart } from "../state/stored-part.js";
import { type TierStore, tierLimits } from "../tiers-port.js";
import { BlockCache, type CachedBlock } from "./block-cache.js";

/** The size of one request that reads ahead, and the distance that a reader reaches after a few blocks. */
const REQUEST_BYTES = 4 * MIB;
const AHEAD_BYTES_MAX = 32 * MIB;
const REQUESTS_MAX = 32;
/** The memory of a decoded frame beside its bytes. */
const FRAME_BYTES = 500;

export interface OpenObject {
  readonly folder: string;
  readonly part: StoredPart;
  readonly outline: Outline;
}

/** Blocks are known by their last entry, so that a reader finds the block before its own, also in another object. */
const blockKey = (folder: string, last: number): string => `${folder} ${last}`;
const lastOf = ({ part, outline }: OpenObject, at: number): number =>
  (outline.blocks[at + 1]?.first ?? part.last + 1) - 1;
const positionOf = ({ part, outline }: OpenObject, at: number): number => outline.blocks[at]?.position ?? part.bytes;

/** Reads the objects of all partitions of a broker. Its methods throw DamagedPart, or QuireError STORE_UNAVAILABLE. */
export class ObjectReader {
  /** The reads of blocks that needed no request of their own, and the others. */
  readonly counts = { hits: 0, misses: 0 };
  readonly cache: BlockCache;
  readonly #store: Pick<TierStore, "get">;
  readonly #requests = new Slots(REQUESTS_MAX);

  constructor(store: Pick<TierStore, "get">, cacheBytes: number, clock: Clock) {
    this.#store = store;
    this.cache = new BlockCache(cacheBytes, clock);
  }

  async open(folder: string, part: StoredPart): Promise<OpenObject> {
    const key = keyOf(folder, part.name);
    if (this.cache.peek(key) === undefined) {
      const bytes = this.#get(folder, part, { from: part.bytes, to: part.bytes + part.outlineBytes });
      const outline = bytes.then(
        (read) => readOutline(read) ?? Promise.reject(new DamagedPart(folder, part, "has a damaged outline")),
      );
      this.cache.add(key, part.outlineBytes, outline, () => FRAME_BYTES);
    }
    return { folder, part, outline: await (this.cache.use(key) as CachedBlock<Outline>).content };
  }

  /**
   * Returns the frames of a block, and reads ahead if the blocks before it were read too. `after` opens the next
   * object, if there is one.
   */
  block(
    object: OpenObject,
    at: number,
    after: (object: OpenObject) => Promise<OpenObject | undefined>,
  ): Promise<readonly Frame[]> {
    const { folder, outline } = object;
    const key = blockKey(folder, lastOf(object, at));
    const run = (this.cache.peek(blockKey(folder, (outline.blocks[at] as Block).first - 1))?.run ?? 0) + 1;
    const isHit = this.cache.peek(key) !== undefined;
    this.counts[isHit ? "hits" : "misses"] += 1;
    if (!isHit) this.#load(object, at, at + 1);
    const block = this.cache.use(key) as CachedBlock<readonly Frame[]>;
    // The reader that needs a block reports its failure.
    if (block.run === 0 && run > 1)
      this.#readAhead(object, at + 1, Math.min(2 ** run * tierLimits.blockBytes, AHEAD_BYTES_MAX), after).catch(
        () => {},
      );
    block.run = run;
    return block.content;
  }

  async #readAhead(
    first: OpenObject,
    from: number,
    aheadBytes: number,
    after: (object: OpenObject) => Promise<OpenObject | undefined>,
  ): Promise<void> {
    let [object, at] = [first as OpenObject | undefined, from];
    for (let bytes = 0; object !== undefined && bytes < aheadBytes; ) {
      const room = this.cache.roomAhead;
      // The fuller the cache, the less each reader gets, so that a new one finds room.
      if (room < Math.max(bytes, tierLimits.blockBytes)) return;
      if (at === object.outline.blocks.length) [object, at] = [await after(object), 0];
      else {
        const end = this.#endOfMissing(object, at, Math.min(REQUEST_BYTES, aheadBytes, room));
        if (end > at) this.#load(object, at, end);
        const next = Math.max(end, at + 1);
        bytes += Math.max(positionOf(object, next) - positionOf(object, at), tierLimits.blockBytes);
        at = next;
      }
    }
  }

  #endOfMissing(object: OpenObject, from: number, bytesMax: number): number {
    const isMissing = (at: number): boolean =>
      at < object.outline.blocks.length && this.cache.peek(blockKey(object.folder, lastOf(object, at))) === undefined;
    let end = from;
    while (isMissing(end) && positionOf(object, end) - positionOf(object, from) < bytesMax) end += 1;
    return end;
  }

  #load(object: OpenObject, from: number, to: number): void {
    const { folder, part } = object;
    const start = positionOf(object, from);
    const read = this.#get(folder, part, { from: start, to: positionOf(object, to) });
    for (let at = from; at < to; at++) {
      const [begin, end] = [positionOf(object, at) - start, positionOf(object, at + 1) - start];
      // A copy, or one cached block would keep the whole response in memory.
      const frames = read.then((bytes) =>
        framesOf(object, at, to - from === 1 ? bytes : Buffer.from(bytes.subarray(begin, end))),
      );
      this.cache.add(blockKey(folder, lastOf(object, at)), end - begin, frames, ({ length }) => length * FRAME_BYTES);
    }
  }

  async #get(folder: string, part: StoredPart, range: { readonly from: number; readonly to: number }): Promise<Buffer> {
    const bytes = await withSlot(this.#requests, () => this.#store.get(keyOf(folder, part.name), range));
    if (bytes?.length !== range.to - range.from)
      throw new DamagedPart(folder, part, bytes === undefined ? "is missing" : "is too short");
    return bytes;
  }
}

const isAborted = ({ isTransactional, baseOffset }: Frame, { aborted }: Outline): boolean =>
  isTransactional && firstPosition(aborted.length, (at) => (aborted[at] as number) > baseOffset) % 2 === 1;

function framesOf(object: OpenObject, at: number, bytes: Buffer): readonly Frame[] {
  const { folder, part, outline } = object;
  const { first, startOffset, position } = outline.blocks[at] as Block;
  try {
    const frames = decodeFrames(bytes);
    if (
      frames[0]?.baseOffset === startOffset &&
      frames.at(-1)?.index === lastOf(object, at) &&
      frames.every(({ index }, i) => index === first + i)
    )
      return frames.map((frame) => (isAborted(frame, outline) ? { ...frame, isAborted: true } : frame));
  } catch (thrown) {
    if (!(thrown instanceof QuireError)) throw thrown;
  }
  throw new DamagedPart(folder, part, `is damaged after byte ${position}`);
}
